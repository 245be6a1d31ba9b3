package authority

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// strict has two rules that only Apply knows. A block has at most three payments, and the amount of
// a payment is also its last slot.
type strict struct{ ledger }

func (l strict) Apply(s State, b chain.Block) (State, error) {
	raws := must(l.Transactions(b))
	if len(raws) > 3 {
		return State{}, errors.New("the block is full")
	}
	for _, raw := range raws {
		if must(l.Parse(raw)).Amount < uint64(b.Header.Slot()) {
			return State{}, errors.New("the payment has expired")
		}
	}
	return l.ledger.Apply(s, b)
}

func TestRulesOfApplyDoNotHaltALeader(t *testing.T) {
	const I, R = mempool.Included, mempool.Refused
	for name, c := range map[string]struct {
		amounts []uint64
		want    []mempool.Stage
	}{
		"control":  {[]uint64{99, 99, 99}, []mempool.Stage{I, I, I}},
		"too many": {[]uint64{99, 99, 99, 99, 99}, []mempool.Stage{I, I, I, I, I}},
		"expired":  {[]uint64{99, 1, 99}, []mempool.Stage{I, R, R}},
	} {
		script := func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			key := keyOf(0)
			genesis := newGenesis(env.Now(ctx).Add(-10*time.Second), key.Public())
			initial := State{}.Set(key.Public(), Account{Balance: 1000})
			n := must(startWith(ctx, s, store.NewMemory(), genesis, initial, strict{newLedger(genesis)}))
			var ids []chain.Hash
			for nonce, amount := range c.amounts {
				p := Payment{From: key.Public(), To: keyOf(1).Public(), Amount: amount, Nonce: uint64(nonce)}
				ids = append(ids, must(n.Pool.Submit(ctx, must(Sign(genesis, key, p)))))
			}
			s.Go("forge", func(ctx context.Context) error { return n.Forge(ctx, key, nil) })
			assert.NoError(t, env.Sleep(ctx, 20*time.Second))
			assert.GreaterOrEqual(t, must(stm.Query(ctx, n.Chain.Tip)).BlockNo, chain.BlockNo(20), name)
			for i, id := range ids {
				status := must(stm.Query(ctx, func(tx *stm.Tx) mempool.Status { return n.Pool.Status(tx, id) }))
				assert.Equal(t, c.want[i], status.Stage, "%s: payment %d", name, i)
			}
			return nil
		}
		report := sim.Run(1, func(ctx context.Context) error { return registry.Run(ctx, script) })
		assert.NoError(t, report.Err, name)
	}
}
