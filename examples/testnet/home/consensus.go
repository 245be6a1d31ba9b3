package home

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/synodkit/synod/consensus/raft"
)

// consensusFile records the protocol that a node runs. It is a file of its own because config.json
// is never rewritten, and releases that do not know a field refuse it.
const consensusFile = "consensus"

// CheckConsensus returns an error unless name is empty or a protocol that can run on so many nodes.
func CheckConsensus(name string, nodes int) error {
	switch {
	case name != "" && name != "leaderschedule" && name != "tendermint" && name != "raft":
		return fmt.Errorf("%.80q: want leaderschedule, tendermint or raft", name)
	case name == "raft" && nodes > raft.ServersMax:
		return fmt.Errorf("raft with %d nodes: the limit is %d", nodes, raft.ServersMax)
	}
	return nil
}

// ReadConsensus returns the protocol that a node's folder names, in its configuration or else by
// [RecordConsensus]. It returns "" if the folder names none.
func ReadConsensus(dir string) (string, error) {
	var c NodeConfig
	// LoadNode reports what is wrong with a configuration; a network that runs in one process needs none.
	raw, err := readFile(filepath.Join(dir, ConfigFile), configBytesMax, anyFile)
	if err != nil || decodeStrict(raw, &c) != nil || c.Consensus == "" {
		if raw, err = readFile(filepath.Join(dir, consensusFile), 256, anyFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		c.Consensus = strings.TrimSpace(string(raw))
	}
	if err := CheckConsensus(c.Consensus, 1); err != nil {
		return "", fmt.Errorf("%s: consensus %w", dir, err)
	}
	return c.Consensus, nil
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
	return writeNew(path, []byte(name+"\n"), 0o644)
}
