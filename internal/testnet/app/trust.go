package app

import (
	"context"

	"github.com/synodkit/synod/env"
)

// GenesisExpired reports whether the chain is older than the trust period that its ledger sets, so
// that an empty node cannot join it without a pin.
func (p *Prepared) GenesisExpired(ctx context.Context) bool {
	period := p.ledger.trustPeriod()
	return period > 0 && env.Now(ctx).Sub(p.cfg.Genesis.Start) > period
}
