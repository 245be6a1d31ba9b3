package chainsel

import (
	"bytes"
	"context"
	"io"
	"iter"
	"slices"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestServedStateIsItsEncoding(t *testing.T) {
	blocks := counted(2)
	want, err := io.ReadAll(compactSnapshot(blocks).State)
	require.NoError(t, err)
	for _, cfg := range []Config[tallied]{saving(), config(store.NewMemory())} {
		open(t, begunAt(t, cfg, blocks), func(ctx context.Context, c *Chain[tallied]) {
			for head := range 3 { // io.Copy takes another path once reading has begun
				s, err := c.OpenSnapshotAt(ctx, 2)
				require.NoError(t, err)
				require.EqualValues(t, len(want), s.Bytes)
				var got bytes.Buffer
				_, err = io.CopyN(&got, iotest.OneByteReader(s.State), int64(head))
				require.NoError(t, err)
				n, err := io.Copy(&got, s.State)
				require.NoError(t, err)
				require.EqualValues(t, len(want)-head, n)
				require.Equal(t, want, got.Bytes())
				_, err = s.State.Read(make([]byte, 1))
				require.Equal(t, io.EOF, err)
			}
		})
	}
}

type brokenWriter struct{}

func (brokenWriter) Write([]byte) (int, error) { return 0, errBroken }

func TestClosingOrAFailedWriteEndsTheEncoding(t *testing.T) {
	running := 0
	reader := func() *exportReader {
		return &exportReader{unpin: func() error { return nil }, encoding: func(yield func([]byte) bool) {
			running++
			_ = yield([]byte{1}) && yield([]byte{2})
			running--
		}}
	}
	_, err := reader().WriteTo(brokenWriter{})
	require.ErrorIs(t, err, errBroken)
	for head := range 2 {
		r := reader()
		_, err := io.ReadFull(r, make([]byte, head))
		require.NoError(t, err)
		require.NoError(t, r.Close())
		require.Zero(t, running)
		_, err = r.Read(make([]byte, 1))
		require.Equal(t, io.EOF, err)
	}
}

func TestFailedExportKeepsNoState(t *testing.T) {
	cfg := begunAt(t, saving(), counted(1))
	k, at := stepped(t, cfg).c.keeper, tipOf(counted(1))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	k.states = loading{k.states, func(context.Context) error { return errBroken }}
	_, err := k.pin(ctx, 7) // another reader
	require.NoError(t, err)
	_, _, err = k.export(ctx, at, true)
	require.ErrorIs(t, err, errBroken)

	k.states = loading{k.states, func(ctx context.Context) error {
		cancel()
		require.NoError(t, ctx.Err(), "the state must outlast the call")
		return nil
	}}
	_, _, err = k.export(ctx, at, true)
	require.ErrorIs(t, err, context.Canceled)
	require.Equal(t, []chain.BlockNo{7}, k.exports.Load(t.Context()))
}

// loading replaces the Load of some states.
type loading struct {
	ledger.States[any]
	load func(context.Context) error
}

func (l loading) Load(ctx context.Context, _ chain.Tip) (any, error) { return nil, l.load(ctx) }

// withSlowPasses runs f on a chain with K = 1 that has saved block 1, and whose states take 10 s to encode.
func withSlowPasses(t *testing.T, cfg Config[tallied], f func(ctx context.Context, c *Chain[tallied], grow func(to int))) {
	var simulated context.Context
	cfg, blocks := compact(cfg), counted(20)
	cfg.K = 1
	cfg.Encode = func(tallied) iter.Seq[[]byte] {
		return func(yield func([]byte) bool) {
			_ = env.Sleep(simulated, 10*time.Second) // ends early with the test
			yield([]byte{1})
		}
	}
	require.NoError(t, simulate(cfg, func(ctx context.Context, _ *registry.Scope, c *Chain[tallied]) {
		simulated = ctx
		grow := func(to int) {
			for _, b := range blocks[query(ctx, c.Tip).BlockNo:to] {
				add(t, ctx, c, b)
				pause(t, ctx)
			}
		}
		grow(2)
		f(ctx, c, grow)
	}))
}

// served returns a function that closes an opened snapshot and returns its height.
func served(t *testing.T) func(chain.Snapshot, error) int {
	return func(s chain.Snapshot, err error) int {
		require.NoError(t, err)
		require.NoError(t, s.State.(io.Closer).Close())
		return int(s.After.Header.BlockNo())
	}
}

func TestSlowPassOutlastsItsCallerAndStaysOnOffer(t *testing.T) {
	withSlowPasses(t, saving(), func(ctx context.Context, c *Chain[tallied], grow func(int)) {
		start := env.Now(ctx)
		sleepUntil := func(d time.Duration) { require.NoError(t, env.Sleep(ctx, start.Add(d).Sub(env.Now(ctx)))) }
		short, cancel := env.WithTimeout(ctx, time.Second)
		defer cancel()
		_, err := c.OpenSnapshot(short, 0)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		grow(6)
		require.Equal(t, 1, served(t)(c.OpenSnapshot(ctx, 0)))
		require.Equal(t, 10*time.Second, env.Since(ctx, start), "one pass serves both calls")

		const offered = 10*time.Second + 2*time.Minute + 40*time.Second
		sleepUntil(offered - 1)
		require.Equal(t, 1, served(t)(c.OpenSnapshot(ctx, 0)))
		sleepUntil(offered)
		require.Equal(t, 5, served(t)(c.OpenSnapshot(ctx, 0)))

		const kept = offered + 2*time.Minute + 40*time.Second
		sleepUntil(kept - time.Second)
		grow(7)
		require.Equal(t, 1, served(t)(c.OpenSnapshotAt(ctx, 1)), "for a download that has begun")
		sleepUntil(kept)
		_, err = c.OpenSnapshotAt(ctx, 1)
		require.ErrorIs(t, err, ErrNotFound)
	})
}

func TestPassesForNamedBlocksRestAndDelayNoOffer(t *testing.T) {
	withSlowPasses(t, saving(), func(ctx context.Context, c *Chain[tallied], grow func(int)) {
		grow(3)
		start := env.Now(ctx)
		served(t)(c.OpenSnapshotAt(ctx, 1))
		served(t)(c.OpenSnapshotAt(ctx, 2))
		require.Equal(t, (10+40+10)*time.Second, env.Since(ctx, start))
		grow(4)
		start = env.Now(ctx)
		require.Equal(t, 3, served(t)(c.OpenSnapshot(ctx, 0)))
		require.Equal(t, 10*time.Second, env.Since(ctx, start))
	})
}

func TestOnlyOfferOldStatesOffersAStateBeyondTheRetention(t *testing.T) {
	for old, want := range map[bool]int{true: 1, false: 9} {
		cfg := saving()
		cfg.Retain, cfg.OfferOldStates = 4, old
		withSlowPasses(t, cfg, func(ctx context.Context, c *Chain[tallied], grow func(int)) {
			served(t)(c.OpenSnapshot(ctx, 0))
			grow(10)
			require.Equal(t, want, served(t)(c.OpenSnapshot(ctx, 0)))
		})
	}
}

func TestOnlyAPassThatCanStayOnOfferQueuesBehindAnother(t *testing.T) {
	for name, c := range map[string]struct {
		running, next pass
		want          bool
	}{
		"an offer after a named block": {pass{}, pass{at: chain.Tip{BlockNo: 5}, forOffer: true}, true},
		"an offer after an offer":      {pass{forOffer: true}, pass{at: chain.Tip{BlockNo: 5}, forOffer: true}, false},
		"an older offer":               {pass{}, pass{at: chain.Tip{BlockNo: 4}, forOffer: true}, false},
		"a named block":                {pass{}, pass{at: chain.Tip{BlockNo: 6}}, false},
	} {
		withMeasurer(t, func(ctx context.Context, m *measurer, _ func(chain.BlockNo, time.Duration)) {
			require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
				m.offers.Set(tx, offersOf(5, 3))
				m.passes.Set(tx, []pass{c.running})
				return nil
			}))
			short, cancel := env.WithTimeout(ctx, time.Second)
			defer cancel()
			_, err := m.length(short, c.next)
			require.ErrorIs(t, err, context.DeadlineExceeded)
			require.Equal(t, c.want, len(m.passes.Load(ctx)) == 2, name)
			require.True(t, m.keeps(ctx, c.running.at.BlockNo), name)
		})
	}
}

func TestLargeStateIsKeptForItsDownloadAndAStopEndsItsPass(t *testing.T) {
	withMeasurer(t, func(ctx context.Context, m *measurer, _ func(chain.BlockNo, time.Duration)) {
		ctx, stop := env.WithCancel(ctx)
		defer stop()
		p := pass{forOffer: true, encoding: func(yield func([]byte) bool) {
			require.NoError(t, env.Sleep(ctx, 5*time.Second))
			slices.Values(slices.Repeat([][]byte{padding}, 12))(yield)
		}}
		query(ctx, func(tx *stm.Tx) time.Duration { return m.enqueue(tx, p, 0) })
		require.NoError(t, m.measure(ctx, p))
		offer := m.offers.Load(ctx)[0]
		require.Equal(t, 2*time.Minute+(20+3)*time.Second, offer.keptUntil-offer.offeredUntil)

		stop()
		p.encoding = func(yield func([]byte) bool) { require.False(t, yield(nil)) }
		require.ErrorIs(t, m.measure(ctx, p), context.Canceled)
	})
}

func TestDamagedManifestIsNotServed(t *testing.T) {
	cfg := begunAt(t, config(store.NewMemory()), counted(2))
	c := stepped(t, cfg).c
	put(t, cfg.Store.(*store.Memory), c.disk.Key('m', 2), []byte("damaged"))
	_, err := c.OpenSnapshot(t.Context(), 0)
	require.ErrorIs(t, err, ErrNotFound)
	_, err = c.OpenSnapshotAt(t.Context(), 2)
	require.ErrorIs(t, err, ErrNotFound)
}

func TestStateOfAnotherBlockAtTheSameHeightIsNeitherServedNorMeasured(t *testing.T) {
	cfg, rival := compact(config(stored(t, 2))), run(genesis, 2, "rival")
	c := stepped(t, cfg).c
	saveAt(t, cfg, rival)
	_, err := c.OpenSnapshotAt(t.Context(), 2)
	require.ErrorIs(t, err, ErrNotFound)

	m := &c.keeper.measurer
	assign(t, &m.lengths, []disk.Snapshot{{At: tipOf(rival)}})
	require.False(t, query(t.Context(), func(tx *stm.Tx) bool {
		_, known := m.known(tx, c.Tip(tx))
		return known
	}))
}
