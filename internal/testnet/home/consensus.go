package home

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/synodkit/synod/internal/durable"
)

// consensusFile records the protocol that a node runs. It is a file of its own because config.json
// is never rewritten, and releases that do not know a field refuse it.
const consensusFile = "consensus"

// ReadConsensus returns the protocol that a node's folder names, in its configuration or else by
// [RecordConsensus]. It returns "" if the folder names none. It also takes a result of [Assemble].
func ReadConsensus(dir string) (string, error) {
	if isAssembled(dir) {
		if _, network, err := readAssembled(dir); err == nil {
			return network.Consensus, nil
		}
	}
	// LoadNode reports what is wrong with a configuration; a network that runs in one process needs none.
	if c, err := ReadConfig(dir); err == nil && c.Consensus != "" {
		return c.Consensus, nil
	}
	text, err := readText(filepath.Join(dir, consensusFile))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return text, err
}

// RecordConsensus notes in a node's folder which protocol its store is bound to.
func RecordConsensus(dir, name string) error {
	if named, err := ReadConsensus(dir); err == nil && named == name {
		return nil
	}
	path := filepath.Join(dir, consensusFile)
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return durable.Create(path, []byte(name+"\n"), 0o644)
}
