package node

import (
	"fmt"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/internal/nodecore"
	"github.com/synodkit/synod/store"
)

// These are the remedies for a store of the other package. They must not suggest store.Under: on fresh keys,
// a validator would sign another block 1.
const (
	moveSteps = "to move a chain from package bftchain to package node, stop all its nodes, give the ledger the Body of node.Ledger, " +
		"set hosted.Config.BFTChain, SnapshotEvery and Idle on all nodes, and carry over the pool's limits; " +
		"to change validators after that, give the ledger state roots or keep all blocks, make it ledger.Staked, " +
		"set hosted.Config.SnapshotEvery back to 0, and set CatchUp.TrustPeriod (docs/guides/build-a-node-from-modules.md)"
	stayOnNode  = "run this store with package node, since no chain can move to package bftchain; " + moveSteps
	stayWithOwn = "run this store with the program and the protocol that have written it"
)

// checkUnbound returns an error unless an engine may use a store that has no identity. That is an empty store, or
// with Engine.BFTChain one of that package, which wrote no identity up to v0.10.0 and lets its program add keys.
func checkUnbound(st store.Store, g chain.Genesis, e *Engine) error {
	first, err := firstKey(st, "")
	if first == nil || err != nil {
		return err
	}
	voted, err := hasKeys(st, e.KeyPrefixes...)
	if err != nil {
		return err
	}
	ends, hasChain, err := disk.Chain{Store: st, Genesis: g.Hash()}.Ends()
	switch {
	case !e.BFTChain && (voted || hasChain):
		remedy := stayWithOwn
		if e.hostsBFT() {
			remedy = moveSteps
		}
		return fmt.Errorf("%w; %s", &IdentityError{"record", "to be written to an empty store", "none, but a chain or votes"}, remedy)
	case !e.BFTChain: // a chain of another genesis is another module's too
		foreign := &IdentityError{"record", "to be written to an empty store", fmt.Sprintf("none, but other keys such as %q", first)}
		return fmt.Errorf("%w; if another module shares the store, give the node its own keys with store.Under", foreign)
	case err != nil:
		return err
	case ends.Tip.BlockNo > 0 && !voted:
		stored := fmt.Sprintf("another, which has made %d blocks", ends.Tip.BlockNo)
		return fmt.Errorf("%w; use the protocol that the chain has run with", &IdentityError{"consensus", e.Name, stored})
	}
	return nil
}

// hostsBFT reports whether package bftchain can run the engine's protocol. A crash-tolerant log obeys no stake,
// and a longest chain has Forks, also under a gadget.
func (e *Engine) hostsBFT() bool { return e.Status != nil && e.Stake && e.Forks == nil }

// otherConsensus returns the error for a store that is bound to another engine.
func otherConsensus(ours, stored string) error {
	err := &IdentityError{"consensus", ours, stored}
	switch {
	case stored == ours+nodecore.NameSuffix:
		return fmt.Errorf("%w; the chain began on package bftchain, and keeps its rules; %s", err, moveSteps)
	case stored == strings.TrimSuffix(ours, nodecore.NameSuffix):
		return fmt.Errorf("%w; the chain began on package node, so leave hosted.Config.BFTChain unset and %s", err, stayOnNode)
	}
	return err
}

// checkNoCertificates refuses a core the store of a node whose validators have changed, or that has used state
// sync. The core would take the keys of the genesis for the validators.
func checkNoCertificates(st store.Store) error {
	found, err := hasKeys(st, transitionPrefix, checkpointKey)
	if !found {
		return err
	}
	return fmt.Errorf("%w; %s", &IdentityError{"package", "bftchain", "node, with a change of validators or a state sync"}, stayOnNode)
}

// hasKeys reports whether a key begins with one of the prefixes.
func hasKeys(st store.Store, prefixes ...string) (bool, error) {
	for _, prefix := range prefixes {
		if key, err := firstKey(st, prefix); key != nil || err != nil {
			return key != nil, err
		}
	}
	return false, nil
}

// firstKey returns the first key with a prefix, or nil.
func firstKey(st store.Store, prefix string) ([]byte, error) {
	for e, err := range st.Scan([]byte(prefix), nil) {
		if err != nil {
			return nil, fmt.Errorf("node: reading the store: %w", err)
		}
		if !strings.HasPrefix(string(e.Key), prefix) {
			break
		}
		return append([]byte{}, e.Key...), nil
	}
	return nil, nil
}
