package home

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/durable"
)

// Reset gives a network a genesis that starts now, and deletes the chains in its nodes' folders,
// which the caller has locked. Signatures cover the genesis, so nothing that the keys signed before
// can conflict with what they sign next. A store goes only after its folder has the new genesis,
// and an interrupted Reset can be repeated. emptyStore deletes the store in a directory.
func Reset(dir string, folders []string, now time.Time, emptyStore func(dir string) error) (chain.Genesis, error) {
	g, err := ReadGenesis(dir)
	if err != nil {
		return g, err
	}
	configs := make([]NodeConfig, len(folders))
	for i, folder := range folders {
		if configs[i], err = readMember(folder, g); err != nil {
			return g, err
		}
		if j := slices.IndexFunc(configs[:i], configs[i].sharesKey); j >= 0 {
			return g, fmt.Errorf("%s and %s hold the same key, and both could sign after a reset: move the copy away first", folders[j], folder)
		}
	}
	if now = now.UTC().Truncate(time.Millisecond); now.Equal(g.Start) {
		now = now.Add(time.Millisecond)
	}
	old := g.Hash()
	g.Start = now
	if err := replace(filepath.Join(dir, GenesisFile), g.Bytes()); err != nil {
		return g, err
	}
	if err := forgetPayments(filepath.Join(dir, JournalFolder), old); err != nil {
		return g, err
	}
	for i, folder := range folders {
		if err := resetNode(folder, g, configs[i], emptyStore); err != nil {
			return g, err
		}
	}
	return g, RemoveFiles(filepath.Join(dir, accountsFolder), func(name string) bool { return strings.HasSuffix(name, HistorySuffix) })
}

// forgetPayments deletes the named payments of one genesis from a journal. Those of an earlier network
// stay, since their effects are in the exported state.
func forgetPayments(journal string, genesis chain.Hash) error {
	return RemoveFiles(journal, func(name string) bool {
		content, err := os.ReadFile(filepath.Join(journal, name))
		var record struct{ Genesis chain.Hash } // other files are locks, or name a transaction's payment
		return err == nil && (json.Unmarshal(content, &record) != nil || record.Genesis == genesis)
	})
}

// readMember returns the configuration of a node of g's network, before or after a Reset.
func readMember(folder string, g chain.Genesis) (NodeConfig, error) {
	own, err := ReadGenesis(folder)
	if err != nil {
		return NodeConfig{}, err
	}
	own.Start = g.Start
	if own.Hash() != g.Hash() {
		return NodeConfig{}, fmt.Errorf("%s belongs to another network: move it away first", folder)
	}
	return ReadConfig(folder)
}

func resetNode(folder string, g chain.Genesis, c NodeConfig, emptyStore func(string) error) error {
	c.Genesis = g.Hash()
	text, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	if err := errors.Join(replace(filepath.Join(folder, GenesisFile), g.Bytes()), replace(filepath.Join(folder, ConfigFile), append(text, '\n'))); err != nil {
		return err
	}
	db := filepath.Join(folder, StoreFolder) // may be a mount point, so it stays
	if err := errors.Join(durable.MakeDir(db), emptyStore(db)); err != nil {
		return err
	}
	return replace(filepath.Join(folder, GenerationFile), []byte("0\n"))
}

// RemoveFiles deletes the files in dir whose names match. It deletes no folder.
func RemoveFiles(dir string, match func(name string) bool) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if !e.IsDir() && match(e.Name()) {
			err = errors.Join(err, os.Remove(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

// replace writes a file that holds no secret.
func replace(path string, content []byte) error { return durable.Replace(path, content, 0o644) }
