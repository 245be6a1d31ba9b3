package node

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// InitStore does what [Start] does first: it binds an empty store to a genesis and this engine, or
// checks a used store against them. Call it if you write keys of your own before Start, which
// refuses an unbound store that is not empty.
func (e *Engine) InitStore(ctx context.Context, st store.Store, g chain.Genesis) error {
	return checkIdentity(ctx, st, g, e)
}

// StoredConsensus returns the name of the consensus protocol that st is bound to: its [Engine]'s
// Name. The error matches [store.ErrNotFound] if no node has used st, and
// [ErrIdentity] if st belongs to another genesis.
func StoredConsensus(st store.Store, g chain.Genesis) (string, error) {
	stored, err := readIdentity(st)
	if err != nil {
		return "", err
	}
	if ours := g.Hash(); stored.Genesis != ours {
		return "", &IdentityError{"genesis", ours.String(), stored.Genesis.String()}
	}
	return stored.Order, nil
}

// StoredGenesis returns the hash of the genesis that st is bound to. The error matches [store.ErrNotFound] if no
// node has used st.
func StoredGenesis(st store.Store) (chain.Hash, error) {
	stored, err := readIdentity(st)
	return stored.Genesis, err
}

func readIdentity(st store.Store) (identity, error) {
	raw, err := st.Get([]byte(identityKey))
	if err != nil {
		return identity{}, fmt.Errorf("node: reading the store's identity: %w", err)
	}
	var stored identity
	if err := chain.Unmarshal(raw, &stored); err != nil {
		return identity{}, fmt.Errorf("node: the store's identity is corrupt: %w", err)
	}
	return stored, nil
}
