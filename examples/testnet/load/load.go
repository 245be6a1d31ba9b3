package load

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/examples/testnet/internal/convert"
	"github.com/synodkit/synod/internal/testnet/api"
	shared "github.com/synodkit/synod/internal/testnet/load"
	"github.com/synodkit/synod/stm"
)

// Load sends transfers and finds them on the chain. Made by [New].
type Load struct{ shared *shared.Load }

// New prepares a load; it sends nothing yet.
func New(cfg Config) (*Load, error) {
	if cfg.Rate < 1 || cfg.Rate > RateMax {
		return nil, fmt.Errorf("load: Config.Rate is %d, want 1 to %d", cfg.Rate, RateMax)
	}
	c := shared.Config{Rate: cfg.Rate, Make: cfg.Make, Nodes: cfg.Nodes, Slot: cfg.Slot, Tip: cfg.Tip, K: cfg.K}
	for _, a := range cfg.Accounts {
		c.Accounts = append(c.Accounts, a.String())
	}
	if cfg.Chain != nil {
		c.Chain = func(ctx context.Context, from uint64, limit int) ([]api.Block, error) {
			return convert.JSON[[]api.Block](cfg.Chain(ctx, from, limit))
		}
	}
	l, err := shared.New(c)
	if err != nil {
		return nil, err
	}
	return &Load{l}, nil
}

// Run sends until Stop is called or ctx ends. It returns when no attempt is under way any more.
func (l *Load) Run(ctx context.Context) error { return l.shared.Run(ctx) }

// Follow reads the chain from a block on and finds the transfers on it, until ctx ends. Start it before Run.
func (l *Load) Follow(ctx context.Context, from uint64) error { return l.shared.Follow(ctx, from) }

// Stop ends Run.
func (l *Load) Stop(ctx context.Context) error { return l.shared.Stop(ctx) }

// Totals are the counts of the transaction's moment.
func (l *Load) Totals(tx *stm.Tx) Totals { return Totals(l.shared.Totals(tx)) }

// Report is what came of the load.
func (l *Load) Report() Report {
	r := l.shared.Report()
	return Report{Totals(r.Totals), r.PerSecond, r.SlotsP50, r.SlotsP99, r.FirstRefusal, r.FirstUnreached}
}

// Outstanding are the accepted transfers that are not on the chain up to a block.
func (l *Load) Outstanding(upTo uint64) (out []Transfer) {
	for _, t := range l.shared.Outstanding(upTo) {
		out = append(out, Transfer(t))
	}
	return out
}
