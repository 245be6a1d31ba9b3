package kvledger_test

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/state"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestExpiryInChecksAndTraits(t *testing.T) {
	app := congested(true, new(int))
	for _, length := range []time.Duration{300 * time.Millisecond, 500 * time.Millisecond, time.Second, 1500 * time.Millisecond, 3 * time.Second} {
		for _, fraction := range []time.Duration{0, 700 * time.Millisecond} {
			g := nodetest.Genesis(time.Unix(1e9, int64(fraction)), 4)
			g.SlotLength = length
			g.Ledger = app.Genesis(funded(1))
			b := bare{must(app.Open(t.Context(), spec.Node{Genesis: g, Store: store.NewMemory()})), app}
			b.Genesis = g
			s := b.Initial
			for slot := range chain.Slot(8) {
				if slot > 0 {
					s = must(b.Ledger.Apply(s, b.propose(s, slot)))
				}
				now := g.SlotStart(slot).Unix()
				for _, expires := range []int64{math.MinInt64, now - 1, now, now + 1, now + 2, now + 3, math.MaxInt64} {
					checkExpiry(t, b, s, slot, expires)
				}
			}
		}
	}
}

// checkExpiry tries one expiry on the state after a slot.
func checkExpiry(t *testing.T, b bare, s kvledger.State, slot chain.Slot, expires int64) {
	t.Helper()
	raw := must(b.app.Sign(kvledger.Envelope{Genesis: b.Genesis.Hash(), Key: key(0), Expires: expires}, pay(1, 1)))
	tx := must(b.Ledger.Parse(raw))
	where := []any{"slot %d of %v, from %v, expiry %d", slot, b.Genesis.SlotLength, b.Genesis.Start, expires}

	included := len(must(b.Ledger.Transactions(b.propose(s, slot+1, raw)))) == 1
	expiredFrom := b.Ledger.(mempool.Describer[kvledger.Tx]).Traits(tx).ExpiredFrom
	require.Equal(t, included, slot+1 < expiredFrom, where...)

	// The DAG protocols derive blocks with Check, so only the state's time may decide, as in v0.4.0.
	codec := b.States.(state.States[kvledger.State])
	for _, s := range []kvledger.State{s, must(codec.FromTree(codec.ToTree(s)))} {
		_, err := b.Ledger.Check(s, tx)
		require.Equal(t, expires >= b.Genesis.SlotStart(slot).Unix(), err == nil, where...)
	}
}

func TestPoolRefusesWhatExpiresBeforeTheNextSlot(t *testing.T) {
	simulate(t, "tendermint", 1, congested(true, new(int)), func(n *network) {
		n.Start(0)
		n.Reach(3, 0)
		pool := n.Node(0).Pool()
		tip := nodetest.Query(n, func(tx *stm.Tx) chain.Slot {
			tip := pool.Lagging().Snapshot(tx).Tip
			tx.Check(tip.BlockNo >= 3)
			return tip.Point.Slot
		})
		next := n.Genesis.SlotStart(tip + 1).Unix()
		offer := func(nonce, fee uint64, expires int64) error {
			e := kvledger.Envelope{Genesis: n.Genesis.Hash(), Key: key(1), Nonce: nonce, Fee: fee, Expires: expires}
			return pool.Offer(n.Ctx, must(n.releases[0].Sign(e, pay(2, 1))))
		}
		require.ErrorIs(n, offer(0, 1, next-2), kvledger.ErrExpired)
		require.ErrorContains(n, offer(0, 1, next-1), "expires before the next slot")
		require.ErrorContains(n, offer(1, 1, next-1), "expires before the next slot", "it is not queued")
		require.NoError(n, offer(0, 1, next))
		require.ErrorIs(n, offer(0, 100, next-1), mempool.ErrRefused, "it replaces nothing")
		require.Equal(n, 1, n.pending())
	})
}
