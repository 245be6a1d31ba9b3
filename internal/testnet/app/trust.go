package app

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
)

// GenesisExpired reports whether a chain is older than the trust period that its kvledger.App sets, so
// that an empty node cannot join it without a pin. It opens the ledger on a store in memory, and leaves
// any error to a node's start.
func (a *App) GenesisExpired(ctx context.Context, g chain.Genesis) (expired bool) {
	if !a.KVLedger { // another ledger may not expect to be opened twice
		return false
	}
	_ = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		l, err := a.open(ctx, spec.Node{Name: home.NodeName(0), Genesis: g, Store: store.NewMemory(), Scope: s})
		expired = err == nil && l.trustPeriod() > 0 && env.Now(ctx).Sub(g.Start) > l.trustPeriod()
		return errAnswered
	})
	return expired
}
