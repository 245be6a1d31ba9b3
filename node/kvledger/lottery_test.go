package kvledger_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
)

// Such a node would have other epochs than its peers, and notice that only when the first one ends.
func TestNodeWithTheWrongLotteryDoesNotStart(t *testing.T) {
	for name, c := range map[string]struct {
		protocol string
		genesis  kvledger.Genesis
		lottery  bool
		refusal  string
	}{
		"forgotten":       {protocol: "praos", refusal: "Lottery is false, want true"},
		"needless":        {protocol: "tendermint", lottery: true, refusal: "Lottery is true, want false"},
		"given":           {protocol: "praos", lottery: true},
		"epochs":          {protocol: "praos", genesis: kvledger.Genesis{EpochSlots: 43_200}},
		"chain of v0.8.0": {protocol: "praos", genesis: kvledger.Genesis{Rules0: true}},
	} {
		t.Run(name, func(t *testing.T) {
			app := bank(nil)
			simulate(t, c.protocol, 1, app, func(n *network) {
				n.Genesis.Ledger = app.Genesis(c.genesis)
				n.BeforeStart = func(i int, cfg *config) {
					n.configure(i, cfg)
					l := must(app.Open(n.Ctx, spec.Node{Genesis: n.Genesis, Store: cfg.Store, Lottery: c.lottery}))
					cfg.Ledger, cfg.Initial, cfg.States = l.Ledger, l.Initial, l.States
				}
				n.Start(0)
				if c.refusal == "" {
					n.Reach(1, 0)
					return
				}
				require.ErrorContains(n, n.Ended(0), c.refusal)
			})
		})
	}
}
