package chainsel

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// proven is tally with one signature to check in each block, the least that a real ledger costs.
type proven struct {
	tally
	domain    sign.Domain
	key       sign.PublicKey
	signature []byte
}

func newProven() proven {
	key := sign.KeyFromSeed([32]byte{1})
	d := sign.Domain{Kind: "bench", Version: 1, Genesis: genesis.Point.Hash}
	return proven{domain: d, key: key.Public(), signature: d.Sign(key, []byte("block"))}
}

func (p proven) Apply(s tallied, b chain.Block) (tallied, error) {
	if err := p.domain.Verify(p.key, []byte("block"), p.signature); err != nil {
		return s, err
	}
	return p.tally.Apply(s, b)
}

// queries counts transactions that read the selection, one after another, until stopped.
func queries(ctx context.Context, s *registry.Scope, c *Chain[tallied]) (stop func() (n int, err error)) {
	over := stm.NewVar(false)
	task := registry.Fork(s, "queries", func(ctx context.Context) (n int, err error) {
		for done := false; !done && err == nil; n++ {
			done, err = stm.Query(ctx, func(tx *stm.Tx) bool { return c.Selection(tx).Tip().BlockNo > 0 && over.Get(tx) })
		}
		return n, err
	})
	return func() (int, error) {
		if err := stm.Do(ctx, func(tx *stm.Tx) error { over.Set(tx, true); return nil }); err != nil {
			return 0, err
		}
		return task.Wait(ctx)
	}
}

// BenchmarkProvenSwitch switches to forks of depth 100 whose blocks each hold a signature, K = 400, while another task queries the selection; in turn with the bare
// validation of the same blocks. "x-bare" is the time of a switch with its validation by that of the validation; "x-queries" is how much longer a query takes meanwhile.
func BenchmarkProvenSwitch(b *testing.B) {
	const depth = 100
	ledger, cfg := newProven(), config(store.NewMemory())
	cfg.K, cfg.Ledger, cfg.QueueMax = 400, ledger, 256
	var took, asked [2]time.Duration // bare, and by chain selection; a query's share is summed
	require.NoError(b, registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
		c, err := Open(ctx, s, cfg)
		if err != nil {
			return err
		}
		add(b, ctx, c, run(genesis, depth, "base")...)
		for i := range b.N {
			base := query(ctx, c.Selection)
			fork := run(selectionOf(base).tipAt(base.Fragment.Len()-1-depth), depth+1, fmt.Sprint(i))
			add(b, ctx, c, fork[1:]...)
			for way, work := range []func(){
				func() {
					state := base.State
					for _, x := range fork {
						state, _ = ledger.Apply(state, x)
					}
				},
				func() { require.Equal(b, Switched, add(b, ctx, c, fork[0]).Verdict) },
			} {
				stop, start := queries(ctx, s, c), time.Now()
				work()
				d := time.Since(start)
				n, err := stop()
				if err != nil {
					return err
				}
				took[way] += d
				asked[way] += d / time.Duration(n)
			}
		}
		return nil
	}))
	b.ReportMetric(float64(took[1].Microseconds())/float64(b.N), "us/switch")
	b.ReportMetric(float64(took[1])/float64(took[0]), "x-bare")
	b.ReportMetric(float64(asked[1])/float64(asked[0]), "x-queries")
	b.ReportMetric(0, "ns/op")
}
