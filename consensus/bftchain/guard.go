package bftchain

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// storeGuard keeps a validator from signing with an emptied or older store on disk.
type storeGuard struct {
	guard   *process.Guard // nil if the node needs none
	replica *host.Replica
}

// openStoreGuard refuses a stale store. It writes nothing to the store, so that an empty one can still be restored.
//
//go:noinline
func openStoreGuard(ctx context.Context, c host.Config, genesis chain.Genesis, key sign.PrivateKey) (*storeGuard, error) {
	if err := process.CheckStore(c.Store); err != nil {
		return nil, fmt.Errorf("bftchain: %w", err)
	}
	g := new(storeGuard)
	if key.IsZero() || process.HasOwnGuard(c.Store) {
		return g, nil
	}
	if err := store.CheckRestored(c.Store); err != nil { // such a store is older too, but this error names the missing step
		return nil, fmt.Errorf("bftchain: %w", err)
	}
	file, err := process.DefaultGenerationFile(c.Store, key.Public().String())
	if file == "" {
		return g, err
	}
	config := process.GuardConfig{
		File: file, Store: c.Store, Key: process.ValidatorKey(key.Public()), Genesis: genesis.Hash(), Returning: c.VoteFrom != 0,
	}
	// The replica may yet refuse a store without a generation as empty. If such starts counted, they could make
	// the right store look stale.
	if _, err := c.Store.Get([]byte(config.Key)); c.RequireState && c.VoteFrom == 0 && errors.Is(err, store.ErrNotFound) {
		config.Due = g.replicaHasState
	}
	g.guard, err = process.OpenGuard(ctx, config)
	if errors.Is(err, process.ErrStale) {
		err = fmt.Errorf("%w; put back the store that the node last ran with; if that store is lost, delete that file and "+
			"set VoteFrom for one start; %s; otherwise delete it without VoteFrom only if the key has never signed with this genesis",
			err, process.CopiedInRemedy)
	}
	if err != nil {
		return nil, err
	}
	return g, nil
}

func (g *storeGuard) replicaHasState(ctx context.Context) bool {
	return stm.Peek(ctx, g.replica.Members) != nil
}

// start advances the generation until the tasks that s starts later have ended. The replica must be one of those.
//
//go:noinline
func (g *storeGuard) start(ctx context.Context, s *registry.Scope, replica *host.Replica) error {
	if g.guard == nil {
		return nil
	}
	g.replica = replica
	return g.guard.Start(ctx, s)
}
