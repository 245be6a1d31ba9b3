package kvledger_test

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/nodetest"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/state"
	"github.com/synodkit/synod/store"
)

// The reference is Body, which decides what a block of the next slot holds.
func TestMempoolTakesWhatTheNextSlotCanHold(t *testing.T) {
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
	sign := func(nonce uint64) []byte {
		return must(b.app.Sign(kvledger.Envelope{Genesis: b.Genesis.Hash(), Key: key(0), Nonce: nonce, Expires: expires}, pay(1, 1)))
	}
	check := func(s kvledger.State, nonce uint64) error {
		_, err := b.Ledger.Check(s, must(b.Ledger.Parse(sign(nonce))))
		return err
	}
	where := []any{"slot %d of %v, from %v, expiry %d", slot, b.Genesis.SlotLength, b.Genesis.Start, expires}
	codec := b.States.(state.States[kvledger.State])
	stored := must(codec.FromTree(codec.ToTree(s))) // it does not know its slot
	recheckFrom := b.Ledger.(mempool.Describer[kvledger.Tx]).Traits(must(b.Ledger.Parse(sign(0)))).RecheckFrom
	if len(must(b.Ledger.Transactions(b.propose(s, slot+1, sign(0))))) == 1 {
		require.NoError(t, check(s, 0), where...)
		require.NoError(t, check(stored, 0), where...)
		require.ErrorIs(t, check(s, 1), mempool.ErrEarly, where...)
		require.Greater(t, recheckFrom, slot, where...)
		return
	}
	require.ErrorIs(t, check(s, 0), kvledger.ErrExpired, where...)
	require.ErrorIs(t, check(s, 1), kvledger.ErrExpired, where...)
	require.NotErrorIs(t, check(s, 1), mempool.ErrEarly, where...)
	require.LessOrEqual(t, recheckFrom, max(slot, 1), where...)
	if b.Genesis.SlotLength >= time.Second {
		require.ErrorIs(t, check(stored, 0), kvledger.ErrExpired, where...)
	}
}
