package app

import (
	"context"
	"errors"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
)

var errAnswered = errors.New("app: the ledger has answered")

// CanVote reports whether the node's key is a validator or could become one. Any other node has
// signed nothing, and needs no protection against a lost store.
func (p *Prepared) CanVote() bool {
	key := p.cfg.Key
	return !key.IsZero() && (ledger.GenesisEpoch(p.cfg.Genesis).WeightOf(key.Public()) > 0 || p.engine.Stake && p.ledger.validatorsChange())
}

// CanVote is [Prepared.CanVote] without the node's store. It returns true if it cannot find out.
func (a *App) CanVote(ctx context.Context, g chain.Genesis, consensus string, key sign.PrivateKey) bool {
	can := !key.IsZero()
	if !can || consensus == "" || ledger.GenesisEpoch(g).WeightOf(key.Public()) > 0 {
		return can
	}
	_ = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error { // the start reports any error
		p, err := a.Prepare(ctx, s, Config{Genesis: g, Key: key, Standby: true, Consensus: consensus, Store: store.NewMemory()})
		can = err != nil || p.CanVote()
		return errAnswered
	})
	return can
}

func (t typed[S, X]) validatorsChange() bool {
	_, staked := t.base.Ledger.(ledger.Staked[S])
	optional, ok := t.base.Ledger.(ledger.OptionalStake)
	return staked && (!ok || optional.HasStake())
}
