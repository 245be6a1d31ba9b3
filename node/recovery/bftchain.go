package recovery

import (
	"errors"
	"fmt"
	"strings"

	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/nodecore"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/store"
)

// consensusOf returns the name of the engine that has written a checkpoint.
//
// Up to v0.10.0, package bftchain did not record that name. Its next start does, but no validator may start on an
// old copy. So the chain shows the genesis here, and the keys show the protocol.
func (c Config) consensusOf(st store.Store) (string, error) {
	stored, unbound := node.StoredConsensus(st, c.Genesis)
	if !errors.Is(unbound, store.ErrNotFound) {
		return stored, unbound
	}
	_, hasChain, err := disk.Chain{Store: st, Genesis: c.Genesis.Hash()}.Ends()
	if errors.Is(err, disk.ErrGenesis) {
		err = fmt.Errorf("%w: %w", node.ErrIdentity, err)
	}
	if err != nil {
		return "", err
	}
	name, traits := "tendermint", host.Traits{}
	if c.Protocol != nil {
		name, traits = c.Protocol.Describe()
	}
	if !hasChain || traits.Log || traits.Gadget {
		return "", unbound
	}
	if c.Follower && !c.Unsafe { // its copy stays as it is, so it needs no Protocol
		return name, nil
	}
	if err := checkVotes(st, name); err != nil {
		return "", err
	}
	if traits.Merges || traits.Forks {
		name += nodecore.NameSuffix
	}
	return name, nil
}

// checkVotes returns an error unless a store has keys of a protocol of the host.
func checkVotes(st store.Store, protocol string) error {
	prefix := protocol + "/"
	for e, err := range st.Scan([]byte(prefix), nil) {
		if err != nil || strings.HasPrefix(string(e.Key), prefix) {
			return err
		}
		break
	}
	other := &node.IdentityError{Field: "consensus", Ours: protocol, Stored: "another"}
	return fmt.Errorf("%w; set Config.Protocol to the protocol that the chain has run with", other)
}

// holdsUndecided reports whether the chain in a store follows the protocol's fork choice beyond the last final block.
// One that began on package bftchain never does.
func (c Config) holdsUndecided(st store.Store, traits host.Traits) (bool, error) {
	if !traits.Forks {
		return false, nil
	}
	stored, err := c.consensusOf(st)
	return !strings.HasSuffix(stored, nodecore.NameSuffix), err
}
