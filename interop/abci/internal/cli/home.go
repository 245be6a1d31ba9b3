package cli

import (
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cometbft/cometbft/crypto"
	cometjson "github.com/cometbft/cometbft/libs/json"
	libp2pcrypto "github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/spf13/cobra"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/durable"
	"github.com/synodkit/synod/internal/textfile"
	"github.com/synodkit/synod/interop/abci"
)

// The files of a node. The first two are CometBFT's.
const (
	genesisFile  = "config/genesis.json"
	keyFile      = "config/priv_validator_key.json"
	settingsFile = "config/synod.json"
	startedFile  = "config/synod.started"
	storeDir     = "data/synod"
)

// generationFile has the start of the key in its name, so that a node's next key does not inherit it.
func generationFile(home string, key sign.PublicKey) string {
	return filepath.Join(home, "config", fmt.Sprintf("synod.generation-%x", key[:8]))
}

// settings is the content of settingsFile. It overrides cometFile, and the flags override both.
type settings struct {
	Consensus string   `json:"consensus"`
	App       string   `json:"app,omitempty"`
	Listen    string   `json:"listen,omitempty"`
	RPC       string   `json:"rpc,omitempty"`
	Peers     []string `json:"peers"`

	AlsoListen []string `json:"also_listen,omitempty"`
}

const defaultPort = 26656 // CometBFT's

// settingsAt takes three ports from the given one on.
func settingsAt(port int) settings {
	return settings{
		Consensus: "tendermint", Listen: fmt.Sprintf("/ip4/127.0.0.1/tcp/%d", port),
		RPC: fmt.Sprintf("127.0.0.1:%d", port+1), App: fmt.Sprintf("tcp://127.0.0.1:%d", port+2),
	}
}

func loadSettings(home string) (settings, error) {
	comet, err := loadCometConfig(home)
	if err != nil {
		return settings{}, err
	}
	s, path := comet.settings(), filepath.Join(home, settingsFile)
	raw, err := os.ReadFile(path)
	if err == nil {
		_, err = textfile.DecodeJSON(raw, &s)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return s, fmt.Errorf("%s: %w", path, err)
	}
	return s, nil
}

type storedKey struct {
	Address crypto.Address `json:"address"`
	Public  crypto.PubKey  `json:"pub_key"`
	Private crypto.PrivKey `json:"priv_key"`
}

func loadKey(home string) (key sign.PrivateKey, err error) {
	comet, err := loadCometConfig(home)
	if err != nil {
		return key, err
	}
	path := comet.Key
	raw, err := os.ReadFile(path)
	if err != nil {
		return key, err
	}
	var stored storedKey
	if raw, err = textfile.Decode(raw); err == nil {
		err = cometjson.Unmarshal(raw, &stored)
	}
	switch {
	case err != nil:
		return key, fmt.Errorf("%s: %w", path, err)
	case stored.Private != nil && stored.Private.Type() != "ed25519":
		return key, fmt.Errorf("%s: %w: key type %s, want ed25519", path, abci.ErrUnsupported, stored.Private.Type())
	case stored.Private == nil || len(stored.Private.Bytes()) != ed25519.PrivateKeySize:
		return key, fmt.Errorf("%s: want a priv_key of %d bytes", path, ed25519.PrivateKeySize)
	}
	return sign.KeyFromSeed([ed25519.SeedSize]byte(stored.Private.Bytes())), nil
}

func peerID(public []byte) (peer.ID, error) {
	key, err := libp2pcrypto.UnmarshalEd25519PublicKey(public)
	if err != nil {
		return "", err
	}
	return peer.IDFromPublicKey(key)
}

func idCommand() *cobra.Command {
	var home string
	return withHome(&cobra.Command{
		Use: "id", Short: "Print a node's public key and peer ID",
		RunE: func(c *cobra.Command, _ []string) error { return printID(c.OutOrStdout(), home) },
	}, &home, "the node's directory")
}

func printID(w io.Writer, home string) error {
	key, err := loadKey(home)
	if err != nil {
		return err
	}
	public := key.Public()
	id, err := peerID(public[:])
	if err == nil {
		_, err = fmt.Fprintf(w, "key %s\npeer %s\n", base64.StdEncoding.EncodeToString(public[:]), id)
	}
	return err
}

// createFile writes a new file durably. It never replaces one.
func createFile(path string, content []byte) error {
	if err := durable.MakeDir(filepath.Dir(path)); err != nil {
		return err
	}
	return durable.Create(path, content, 0o600)
}

func createJSON[T any](path string, value T) error {
	raw, err := cometjson.MarshalIndent(value, "", "  ")
	if err != nil {
		return err
	}
	return createFile(path, append(raw, '\n'))
}
