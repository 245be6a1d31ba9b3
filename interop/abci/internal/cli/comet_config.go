package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"github.com/synodkit/synod/internal/textfile"
)

const cometFile = "config/config.toml"

// cometConfig has the files and addresses in CometBFT's config.toml. See comet_keys.txt for the rest.
type cometConfig struct {
	App     string `toml:"proxy_app"`
	Genesis string `toml:"genesis_file"`
	Key     string `toml:"priv_validator_key_file"`
	DBDir   string `toml:"db_dir"`
	Backend string `toml:"db_backend"`
	RPC     struct {
		Address string   `toml:"laddr"`
		Origins []string `toml:"cors_allowed_origins"`
	}
	P2P struct {
		Address string `toml:"laddr"`
	}
	StateSync struct{ Enable bool }

	ignored bool // the file exists, and these keys do not apply
}

// loadCometConfig returns what applies to a node. These keys are ignored beside a genesis in CometBFT's format:
// b2de3a6 ran such homes without reading them, and they must keep their key and their loopback addresses.
func loadCometConfig(home string) (cometConfig, error) {
	genesis := filepath.Join(home, genesisFile)
	if _, err := os.Stat(filepath.Join(home, cometFile)); err == nil && isCometGenesis(genesis) {
		return cometConfig{Genesis: genesis, Key: filepath.Join(home, keyFile), ignored: true}, nil
	}
	return readCometConfig(home)
}

// isCometGenesis reports whether the file is JSON without the SDK's "consensus" section.
func isCometGenesis(path string) bool {
	raw, err := os.ReadFile(path)
	if err == nil {
		raw, err = textfile.Decode(raw)
	}
	var doc struct{ Consensus *struct{} }
	return err == nil && json.Unmarshal(raw, &doc) == nil && doc.Consensus == nil
}

// readCometConfig returns the defaults if there is no file. Its paths include home.
func readCometConfig(home string) (cometConfig, error) {
	c, path := cometConfig{Genesis: genesisFile, Key: keyFile, DBDir: "data", Backend: "goleveldb"}, filepath.Join(home, cometFile)
	raw, err := os.ReadFile(path)
	if err == nil {
		raw, err = textfile.Decode(raw)
	}
	if err == nil {
		err = toml.Unmarshal(raw, &c)
	}
	if syntax, ok := errors.AsType[*toml.DecodeError](err); ok {
		line, _ := syntax.Position()
		return c, fmt.Errorf("%s:%d: %w", path, line, err)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	for _, file := range []*string{&c.Genesis, &c.Key, &c.DBDir} {
		if !filepath.IsAbs(*file) {
			*file = filepath.Join(home, *file)
		}
	}
	return c, nil
}

// settings returns the defaults for settingsFile. A malformed address is refused where it is used.
func (c cometConfig) settings() settings {
	s := settingsAt(defaultPort)
	if strings.Contains(c.App, "://") {
		s.App = c.App
	} else if strings.Contains(c.App, ":") { // and not the name of an application inside CometBFT
		s.App = "tcp://" + c.App
	}
	if c.RPC.Address != "" {
		s.RPC = strings.TrimPrefix(c.RPC.Address, "tcp://")
	}
	if c.P2P.Address != "" {
		s.Listen = multiaddress(c.P2P.Address)
	}
	return s
}

func multiaddress(address string) string {
	switch host, port, err := net.SplitHostPort(strings.TrimPrefix(address, "tcp://")); {
	case err != nil:
		return address
	case host == "":
		return "/ip4/0.0.0.0/tcp/" + port
	case host == "localhost":
		return "/ip4/127.0.0.1/tcp/" + port
	case strings.Contains(host, ":"):
		return "/ip6/" + host + "/tcp/" + port
	default:
		return "/ip4/" + host + "/tcp/" + port
	}
}

// editTOML replaces the values of existing keys, named "section.key", and keeps the comments.
func editTOML(path string, values map[string]string) error {
	raw, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	lines, section := strings.Split(string(raw), "\n"), ""
	for i, line := range lines {
		if strings.HasPrefix(line, "[") {
			section = strings.Trim(line, "[]\r ") + "."
		} else if key, _, _ := strings.Cut(line, " = "); values[section+key] != "" {
			lines[i] = key + " = " + values[section+key]
		}
	}
	return os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600)
}
