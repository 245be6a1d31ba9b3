package cli

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/secrets"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/textfile"
)

// refreshManifests puts the genesis of a network that was reset into the Kubernetes manifests in its
// directory, and keeps all other edits. It returns their path, or "" if there are none. A Compose
// file holds no genesis.
func refreshManifests(dir string, g chain.Genesis) (string, error) {
	path := filepath.Join(dir, Kubernetes+".yaml")
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err == nil {
		text, err = textfile.Decode(text)
	}
	if err != nil {
		return path, err
	}
	entry := regexp.MustCompile(regexp.QuoteMeta(home.GenesisFile) + `: *["']?([A-Za-z0-9+/=]+)`).FindSubmatch(text)
	if entry == nil {
		return path, fmt.Errorf("it has no entry %s", home.GenesisFile)
	}
	raw, _ := base64.StdEncoding.DecodeString(string(entry[1])) // the next step fails too
	old, err := chain.DecodeGenesis(raw)
	restarted := old
	restarted.Start = g.Start
	if err != nil || restarted.Hash() != g.Hash() {
		return path, fmt.Errorf("its entry %s is not a genesis of this network", home.GenesisFile)
	}
	text = bytes.ReplaceAll(text, entry[1], base64.StdEncoding.AppendEncode(nil, g.Bytes()))
	text = bytes.ReplaceAll(text, []byte(old.Hash().String()), []byte(g.Hash().String())) // in each config.json
	return path, secrets.Replace(path, text)
}
