package app

import (
	"context"
	"errors"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
)

// trustPeriod returns the operator's period, or else the ledger's. It is 0 if the validators can change
// and neither states one, which node.Start and light.New refuse.
func (p *Prepared) trustPeriod() time.Duration {
	// A controller such as up gives no pin, and all peers are its own.
	controlled := p.cfg.Faults != nil
	switch stated := p.ledger.trustPeriod(); {
	case p.cfg.TrustPeriod > 0:
		return time.Duration(p.cfg.TrustPeriod)
	case !p.engine.Stake, stated == 0 && !p.ledger.validatorsChange(), stated > 0 && controlled:
		return light.Forever
	default:
		return stated
	}
}

// TrustPeriod returns how long a network's nodes and light clients rely on validators without a pin.
// configured is the period in a config.json, or 0.
func (a *App) TrustPeriod(ctx context.Context, g chain.Genesis, consensus string, configured home.Period) (time.Duration, error) {
	var period time.Duration
	ended := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error { // ends the ledger's tasks
		p, err := a.Prepare(ctx, s, Config{Genesis: g, Consensus: consensus, Store: store.NewMemory(), Tuning: home.Tuning{TrustPeriod: configured}})
		switch {
		case err != nil:
			return err
		case p.engine.Stake:
			period = p.trustPeriod()
		default: // the validators of the genesis stay, so no period calls for a pin
			period = light.Forever
		}
		return errAnswered
	})
	if !errors.Is(ended, errAnswered) {
		return 0, ended
	}
	return period, nil
}
