package state

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// States is a ledger.States for a ledger whose state S is kept in a tree. Leave the DB's Config.Keep
// at 0: the node decides what to prune.
type States[S any] struct {
	DB       *DB
	ToTree   func(S) Tree
	FromTree func(Tree) (S, error)
}

// Save commits s. A node that resumed from an older version may save another state at or below the
// newest height; the versions from that height on are then deleted.
func (x States[S]) Save(ctx context.Context, at chain.Tip, s S) error {
	return x.DB.commit(ctx, x.ToTree(s), at, true)
}

// Load returns the state after a block, or ErrVersion and store.ErrNotFound if it is not retained.
func (x States[S]) Load(_ context.Context, at chain.Tip) (s S, err error) {
	v, err := x.DB.At(at.BlockNo)
	if errors.Is(err, ErrVersion) {
		return s, fmt.Errorf("%w: %w", err, store.ErrNotFound)
	}
	if err != nil {
		return s, err
	}
	if v.At != at {
		return s, fmt.Errorf("%w: the stored state is that of %v, want %v: %w", ErrVersion, v.At, at, store.ErrNotFound)
	}
	return x.FromTree(v.Tree)
}

// Release prunes the versions below a height.
func (x States[S]) Release(ctx context.Context, before chain.BlockNo) error {
	return x.DB.Prune(ctx, before)
}

// VersionKeys returns the DB's store, and the prefix of the keys that name its versions. While a chain with
// these States is open, it keeps a second DB from opening on those keys.
func (x States[S]) VersionKeys() (st store.Store, prefix string) {
	if x.DB == nil {
		return nil, ""
	}
	return x.DB.store, x.DB.versionPrefix()
}
