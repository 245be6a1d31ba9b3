package recovery

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/origin"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/store"
)

// ErrStale says that a store was emptied or replaced by an older copy since the validator used it.
var ErrStale = process.ErrStale

// Guard advances a store's generation: first in the store, then in a file outside it. A store
// whose generation is below the file's has therefore lost durable writes.
type Guard struct{ guard *process.Guard }

// OpenGuard returns [ErrStale] if st is older than the file at path says. Otherwise it advances the
// generation, creating the file if need be. Call it after Engine.InitStore and before node.Start,
// which then runs no guard of its own.
//
// InitStore binds st to a genesis, and each genesis has its own record, in a file whose name begins with path.
// An unbound store, such as that of package bftchain before its first start, uses path itself.
func OpenGuard(ctx context.Context, path string, st store.Store, validator sign.PublicKey) (*Guard, error) {
	genesis, err := node.StoredGenesis(st)
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return nil, err
	}
	config := guardConfig(path, st, validator)
	config.Genesis = genesis
	g, err := process.OpenGuard(ctx, config)
	if errors.Is(err, ErrStale) {
		return nil, fmt.Errorf("%w; put back the store that the validator last ran with, or restore it; %s", err, process.CopiedInRemedy)
	}
	if err != nil {
		return nil, err
	}
	if err := g.Advance(ctx); err != nil {
		return nil, err
	}
	process.MarkOwnGuard(st)
	return &Guard{g}, nil
}

func guardConfig(path string, st store.Store, validator sign.PublicKey) process.GuardConfig {
	return process.GuardConfig{File: path, Store: st, Key: process.ValidatorKey(validator), Era: origin.Era}
}

// Run advances the generation every two seconds and once more when ctx ends, which makes copies of
// the running store stale too. It returns the error of ctx, or that of the store or the file after
// two minutes of failures: a short lack of descriptors must not stop the node.
func (g *Guard) Run(ctx context.Context) error { return g.guard.Run(ctx) }

// Generation returns the number in a guard's file. The error matches [io/fs.ErrNotExist] if the file
// is missing. A file that holds "0" says that the validator has never run.
func Generation(path string) (uint64, error) { return process.Generation(path) }
