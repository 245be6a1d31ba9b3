package mempool

import (
	"context"
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestDefaultsAndExtremesOfTheConfig(t *testing.T) {
	cfg := newWorld(1).config(store.NewMemory())
	require.NoError(t, cfg.complete())
	var defaults Limits
	require.NoError(t, defaults.complete())
	require.Equal(t, Limits{
		CountMax: 32768, BytesMax: 32 << 20, TxBytesMax: 64 << 10, LocalMax: 32768, HistoryMax: 16384,
		CostMax: 1 << 30, AgeMax: 1 << 30, RemoteMax: 16384, RemoteBytesMax: 16 << 20,
		QueueMax: 1024, QueueBytesMax: 4 << 20, QueueAgeMax: 256, LocalQueueAgeMax: 1 << 30, CrowdedQueueAgeMax: 256,
	}, defaults)

	cfg.Limits = Limits{CountMax: 100, LocalMax: 20, AgeMax: 7}
	p, _, err := openIdle(t.Context(), cfg)
	require.NoError(t, err)
	derived := p.Limits()
	require.Equal(t, []int{90, 7, 256}, []int{derived.RemoteMax, derived.LocalQueueAgeMax, derived.CrowdedQueueAgeMax})

	require.NoError(t, (&Limits{TxBytesMax: 1 << 20}).complete())
	require.ErrorContains(t, (&Limits{TxBytesMax: 1<<20 + 1}).complete(), "TxBytesMax")
}

func TestLargestTransactionTakesEveryWayIn(t *testing.T) {
	cheap, dear := nth(0), op{Account: "a", Price: 50}
	larger := op{Account: "a", Price: 500}
	_, cfg := pricedConfig(Limits{CountMax: 10, TxBytesMax: len(cheap.raw())})
	p, _, err := openIdle(t.Context(), cfg)
	require.NoError(t, err)
	require.NoError(t, p.Offer(t.Context(), cheap.raw()))
	require.ErrorIs(t, p.Offer(t.Context(), larger.raw()), ErrMalformed)
	for raw, want := range map[string]bool{string(dear.raw()): true, string(larger.raw()): false, "garbage": false} {
		a := &admission[any, any]{p: poolOf(p), id: chain.HashOf([]byte(raw)), size: len(raw)}
		require.Equal(t, want, a.postReplacement(t.Context(), []byte(raw), nil), raw)
	}

	verifier := &batchBank{}
	cfg.Ledger = verifier
	p, _, err = openIdle(t.Context(), cfg)
	require.NoError(t, err)
	p.Lane("peer").VerifyBatch([][]byte{cheap.raw()})
	require.Empty(t, verifier.sizes, "one transaction is no batch")
	p.Lane("peer").VerifyBatch([][]byte{cheap.raw(), larger.raw()})
	require.Equal(t, []int{1}, verifier.sizes)
}

func TestQueuedTransactionExpiresAtItsLowestLimit(t *testing.T) {
	for name, c := range map[string]struct {
		limits           Limits
		local, lacksRoom bool
		age              int
		journaled        bool // after it has expired
	}{
		"remote":                    {limits: Limits{QueueAgeMax: 2}, age: 2},
		"remote, at AgeMax":         {limits: Limits{AgeMax: 2}, age: 2},
		"remote, without room":      {limits: Limits{QueueAgeMax: 2}, lacksRoom: true, age: 2},
		"local":                     {limits: Limits{QueueAgeMax: 1, LocalQueueAgeMax: 2}, local: true, age: 2},
		"local, before a remote":    {limits: Limits{LocalQueueAgeMax: 2}, local: true, age: 2},
		"remote, after a local":     {limits: Limits{QueueAgeMax: 2, LocalQueueAgeMax: 1}, age: 2},
		"local, in a crowded queue": {limits: Limits{CrowdedQueueAgeMax: 2, LocalMax: 1}, local: true, age: 2},
		"local, at AgeMax":          {limits: Limits{AgeMax: 2}, local: true, age: 2, journaled: true},
		"local, only without room":  {limits: Limits{LocalQueueAgeMax: 1, AgeMax: 3}, local: true, lacksRoom: true, age: 3},
	} {
		t.Run(name, func(t *testing.T) {
			c.limits.CostMax = 4
			withQueue(t, 1, c.limits, func(ctx context.Context, r *queueRig) {
				r.run(ctx, func() {
					waiting := op{Account: "a", Nonce: 1, Pad: "12345"} // it costs more than the pool allows
					require.NoError(t, r.pool.Lane("peer").Offer(ctx, waiting.raw()))
					if c.local {
						r.submit(ctx, nil, waiting)
					}
					for block := range c.age {
						r.expect(ctx, waiting, Queued, nil)
						if c.lacksRoom && block == 0 {
							r.forge(ctx, nth(0))
						} else {
							r.forge(ctx)
						}
					}
					r.expect(ctx, waiting, Refused, ErrExpired)
					require.Equal(t, c.journaled, r.journaled(ctx, waiting))
					require.Equal(t, c.journaled, holds(r.cfg.Store, waiting.raw()))
				})
			})
		})
	}
}

func (r *queueRig) journaled(ctx context.Context, o op) bool {
	return query(ctx, func(tx *stm.Tx) bool { return r.pool.Journaled(tx, o.id()) })
}

func TestQueueIsCrowdedByItsSmallerLimit(t *testing.T) {
	l := &Limits{QueueMax: 8, LocalMax: 10, QueueBytesMax: 200, BytesMax: 100, LocalQueueAgeMax: 50, CrowdedQueueAgeMax: 5}
	for size, want := range map[share]int{{count: 4, bytes: 50}: 50, {count: 5, bytes: 50}: 5, {count: 4, bytes: 51}: 5} {
		require.Equal(t, want, gaps[any]{size: size}.localAgeMax(l), "%v", size)
	}
	l.LocalQueueAgeMax = 3
	require.Equal(t, 3, gaps[any]{size: share{count: 5}}.localAgeMax(l), "crowding never extends the wait")
}

func TestFirstNonceHasNoPredecessor(t *testing.T) {
	g := newGaps[any]().with(sequence{"a", math.MaxUint64}, &item[any]{}).with(sequence{"b", 0}, &item[any]{})
	require.False(t, g.holdsBefore(sequence{"a", 0}))
	require.True(t, g.holdsBefore(sequence{"b", 1}))
}

func TestFullQueueRefusesAPeersValidTransaction(t *testing.T) {
	p, _ := idlePool(t)
	poolOf(p).cfg.Limits.QueueMax = 1 // peers have half of it
	a := parsed(t, p, nth(1))
	a.own, a.item.lane = false, "peer"
	for early, want := range map[error]error{ErrEarly: ErrEarly, nil: ErrFull} {
		require.ErrorIs(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
			_, _, err := a.park(tx, sequence{"a", 1}, early)
			return err
		}), want)
	}
}

// lenient is a bank that also takes the empty transaction, and any nonce.
type lenient struct{ bank }

func (l lenient) Parse(raw []byte) (op, error) {
	if len(raw) == 0 {
		return op{}, nil
	}
	return l.bank.Parse(raw)
}

func (lenient) Check(s *book, _ op) (*book, error) { return s, nil }

func TestFitOfExtremeSizes(t *testing.T) {
	cfg := newWorld(3).config(store.NewMemory())
	cfg.Ledger = lenient{}
	withPool(t, cfg, func(ctx context.Context, p *testPool) {
		fit := func(bytesMax int) []op { return query(ctx, p.Snapshot).Fit(genesis, nil, bytesMax) }
		require.Empty(t, fit(100))
		require.NoError(t, p.Offer(ctx, nil))
		require.Len(t, fit(100), 1)
		require.NoError(t, p.Offer(ctx, nth(0).raw()))
		require.Len(t, fit(math.MaxInt), 2)

		rest := query(ctx, p.Snapshot).FitWithout(map[chain.Hash]bool{chain.HashOf(nil): true}, genesis, nil, 100)
		require.Len(t, rest, 1)
		require.Equal(t, nth(0), rest[0].X)
	})
}

// Without Traits.Space, a transaction is worth as much as the best one that may depend on it.
func TestWorthOfEveryShortOrder(t *testing.T) {
	var kinds []Traits
	for value := range uint64(3) {
		for _, parts := range [][]string{nil, {"a"}, {"b"}, {"a", "b"}} {
			kinds = append(kinds, Traits{Value: value, Parts: parts})
		}
	}
	related := func(a, b Traits) bool { return len(a.Parts) != 1 || len(b.Parts) != 1 || a.Parts[0] == b.Parts[0] }
	for n := range 12 * 12 * 12 {
		line := []Traits{kinds[n%12], kinds[n/12%12], kinds[n/144]}
		var o order[any]
		for i, traits := range line {
			o = o.Set(uint64(i), &item[any]{traits: traits})
		}
		for i := len(line) - 1; i >= 0; i-- {
			for _, later := range line[i+1:] {
				if related(line[i], later) {
					line[i].Value = max(line[i].Value, later.Value)
				}
			}
		}
		for _, w := range byWorth(o) {
			require.Equal(t, line[w.ticket].Value, w.value.value, "order %d, position %d", n, w.ticket)
		}
	}
}

func TestRateNeedsNoPartsAndNoPositiveSpace(t *testing.T) {
	require.Zero(t, Traits{Value: 5, Space: -1}.rate().compare(rate{5, 1}))
	var o order[any]
	for i, value := range []uint64{1, 9} {
		o = o.Set(uint64(i), &item[any]{traits: Traits{Value: value, Space: 1}})
	}
	line, _ := rank(o)
	require.Zero(t, line[0].ticket, "without parts they have one sender")
}

func TestMultipleOfAShareDoesNotOverflow(t *testing.T) {
	require.True(t, share{count: 1, bytes: 1}.within(share{count: math.MaxInt, bytes: math.MaxInt}.times(laneShare)))
}

func TestEndOfAPrefix(t *testing.T) {
	for prefix, want := range map[string]string{"mempool/": "mempool0", "a\xff": "b", "\xff": ""} {
		require.Equal(t, want, string(end(prefix)))
	}
}

func TestStageAfterTheLastHasANumber(t *testing.T) {
	require.Equal(t, "queued, stage 5", fmt.Sprintf("%v, %v", Queued, Queued+1))
}

func TestCostAboveEveryLimitFindsNoRoom(t *testing.T) {
	it := item[any]{traits: Traits{Cost: math.MaxInt}}
	require.False(t, it.size().within(share{count: 1, cost: limitMax}))
}
