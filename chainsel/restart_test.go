package chainsel

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/trace"
)

// refusingAt is a ledger that returns an error for the blocks with one number.
type refusingAt struct {
	n   chain.BlockNo
	err error
}

func (l refusingAt) Apply(s tallied, b chain.Block) (tallied, error) {
	if b.Header.BlockNo() == l.n {
		return s, l.err
	}
	return tally{}.Apply(s, b)
}

// saveAt stores the snapshot after some blocks, as if the last one were the anchor.
func saveAt(t *testing.T, cfg Config[tallied], blocks []chain.Block) {
	erased := eraseConfig(cfg)
	k, at := newKeeper(&erased, &resumption[any]{disk: cfg.disk()}), tipOf(blocks)
	require.NoError(t, k.keep(t.Context(), &snapshot[any]{at, stateAfter(blocks), at.BlockNo}))
}

// simulate is open in a simulation. It returns the error of the scope.
func simulate(cfg Config[tallied], f func(ctx context.Context, s *registry.Scope, c *Chain[tallied])) error {
	return sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			c, err := Open(ctx, s, cfg)
			if err == nil {
				f(ctx, s, c)
			}
			return err
		})
	}).Err
}

// pause lets the other tasks of a simulation run until all of them wait.
func pause(t *testing.T, ctx context.Context) { require.NoError(t, env.Sleep(ctx, time.Millisecond)) }

func TestStopDuringOpenIsNotReportedAsDamage(t *testing.T) {
	blocks := counted(4)
	for replayed := range 2 {
		cfg := begunAt(t, config(store.NewMemory()), blocks[:3])
		stepped(t, cfg, blocks[3:3+replayed]...)
		for _, refusal := range []error{nil, io.ErrUnexpectedEOF} {
			ctx, stop := context.WithCancelCause(t.Context())
			cfg.Decode = func(io.Reader, chain.Block) (tallied, error) {
				stop(errDone)
				return stateAfter(blocks[:3]), refusal
			}
			_, _, err := newChain(ctx, eraseConfig(cfg))
			require.ErrorIs(t, err, errDone)
			require.NotErrorIs(t, err, disk.ErrCorrupt)
			require.NotErrorIs(t, err, ErrRejected)
		}
	}
}

func TestOpenTellsWhyNoSavedStateIsOfUse(t *testing.T) {
	for cause, want := range map[error]error{
		store.ErrNotFound: disk.ErrCorrupt, fs.ErrNotExist: disk.ErrCorrupt, errBad: ErrRejected, ledger.ErrLocal: nil,
	} {
		cfg := begunAt(t, saving(), counted(2))
		cfg.States = shelf{saved: cfg.States.(shelf).saved, fail: cause}
		err := registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
			c, err := Open(ctx, s, cfg)
			require.Nil(t, c)
			return err
		})
		require.ErrorIs(t, err, cause)
		for _, kind := range []error{disk.ErrCorrupt, ErrRejected} {
			require.Equal(t, kind == want, errors.Is(err, kind), err)
		}
	}
}

func TestDecodeIsBlamedOnlyForAnIntactSnapshot(t *testing.T) {
	cfg := begunAt(t, config(store.NewMemory()), counted(2))
	cfg.Decode = func(io.Reader, chain.Block) (tallied, error) { return tallied{}, store.ErrNotFound }
	_, err := reopen(cfg)
	require.ErrorIs(t, err, ErrRejected)
	put(t, cfg.Store.(*store.Memory), cfg.disk().ChunkKey(2, 0), make([]byte, 40))
	_, err = reopen(cfg)
	require.ErrorIs(t, err, disk.ErrCorrupt)
}

func TestOpenTellsWhatTheLedgerRefuses(t *testing.T) {
	blocks := run(genesis, 9, "a")
	cfg := compact(config(stored(t, 9)))
	saveAt(t, cfg, blocks[:2])
	saveAt(t, cfg, blocks[:4])
	for cause, unusable := range map[error]int{errBad: 2, ledger.ErrHalt: 0, ledger.ErrLocal: 0} {
		var events trace.Recorder[Event]
		cfg.Ledger, cfg.Tracer = refusingAt{6, cause}, events.Tracer()
		_, err := reopen(cfg)
		require.ErrorIs(t, err, cause)
		require.Equal(t, cause == errBad, errors.Is(err, ErrRejected), cause)
		require.Len(t, events.Events(), unusable, cause)
	}
	withoutSnapshots := config(cfg.Store)
	withoutSnapshots.Ledger = refusingAt{6, errBad}
	_, err := reopen(withoutSnapshots)
	require.ErrorIs(t, err, ErrRejected)

	// A ledger need not know the rules of the first blocks, so their refusal would mislead.
	cfg.Decode = func(io.Reader, chain.Block) (tallied, error) { return tallied{}, errCount }
	for _, cause := range []error{errBad, ledger.ErrHalt} {
		cfg.Ledger = refusingAt{1, cause}
		_, err := reopen(cfg)
		require.ErrorContains(t, err, "the snapshot of block 4")
	}
	cfg.Store = &faulty{Store: cfg.Store, how: failedRead, left: 3} // after the ends and the manifests
	_, err = reopen(cfg)
	require.ErrorIs(t, err, errBroken, "the snapshot that was not read may be of use")
}

func TestOpenDeletesUselessSnapshotsAndWritesTheOneThatIsDue(t *testing.T) {
	mem, blocks := stored(t, 9), run(genesis, 9, "a")
	cfg := compact(config(mem))
	for n := range chain.BlockNo(2) {
		saveAt(t, cfg, blocks[:2+n])
		put(t, mem, cfg.disk().ChunkKey(2+n, 0), []byte("torn"))
	}
	refusing := cfg
	refusing.Store = &faulty{Store: mem, how: refusedWrite, left: 1}
	require.ErrorIs(t, simulate(refusing, func(ctx context.Context, _ *registry.Scope, _ *Chain[tallied]) {
		require.Error(t, env.Sleep(ctx, time.Second), "the failed deletion ends the scope")
	}), errBroken)
	require.NoError(t, simulate(cfg, func(ctx context.Context, _ *registry.Scope, _ *Chain[tallied]) { pause(t, ctx) }))
	require.Equal(t, entries(t, stored(t, 9)), entries(t, mem))

	var events trace.Recorder[Event]
	cfg.SnapshotEvery, cfg.Tracer = 4, events.Tracer()
	for range 2 {
		require.NoError(t, simulate(cfg, func(ctx context.Context, _ *registry.Scope, c *Chain[tallied]) {
			pause(t, ctx)
			require.Equal(t, tipOf(blocks[:4]), query(ctx, c.Snapshot))
		}))
	}
	require.Equal(t, []string{"written 4", "used 4"}, outcomes(events.Events()))
	require.Equal(t, tipOf(blocks), events.Events()[1].Tip)
}

func TestFailedReadCondemnsNoSnapshot(t *testing.T) {
	blocks := counted(4)
	for _, saved := range [][]int{{3, 2}, {2}} {
		cfg := begunAt(t, config(store.NewMemory()), blocks[:2])
		stepped(t, cfg, blocks[2:]...)
		saveAt(t, cfg, blocks[:saved[0]])
		mem, decode := cfg.Store.(*store.Memory), cfg.Decode
		cfg.Decode = func(r io.Reader, after chain.Block) (tallied, error) {
			state, _ := decode(r, after) // the failure must be noticed without the ledger's help
			return state, nil
		}
		for n := 1; ; n++ {
			st := &faulty{Store: mem, how: failedRead, left: n}
			cfg.Store = st
			err := simulate(cfg, func(ctx context.Context, _ *registry.Scope, c *Chain[tallied]) {
				require.Equal(t, stateAfter(blocks), query(ctx, c.Selection).State, n)
				_ = env.Sleep(ctx, 1) // until the tasks are idle, or one has failed
			})
			if st.left > 0 {
				break
			}
			if err != nil {
				require.ErrorIs(t, err, errBroken, n)
			}
			require.NotErrorIs(t, err, disk.ErrCorrupt, n)
			require.NotErrorIs(t, err, ErrRejected, n)
			require.Equal(t, saved, snapshotsOf(t, mem), n)
		}
	}
}

func TestRecallOnAPrunedChainTellsWhyNoSnapshotIsOfUse(t *testing.T) {
	blocks, st := run(genesis, 7, "a"), &faulty{Store: stored(t, 7), how: failedRead}
	cfg := compact(snapshotsAtEnd(st))
	saveAt(t, cfg, blocks[:1])
	open(t, cfg, func(context.Context, *Chain[tallied]) {})
	s := stepped(t, cfg)
	assign(t, s.c.base, tipOf(blocks[:1])) // as if pruned since Open
	for n := 1; n <= 4; n++ {              // the manifests, the header, the body and the chunk
		st.left = n
		err := s.recall(t.Context())
		require.ErrorIs(t, err, errBroken)
		require.NotErrorIs(t, err, ErrRejected)
		require.NotErrorIs(t, err, disk.ErrCorrupt)
	}
	s.c.cfg.Decode = func(io.Reader, chain.Block) (any, error) { return nil, errBad }
	require.ErrorIs(t, s.recall(t.Context()), ErrRejected)
}

func TestEncodedSnapshotOutlastsTheMoveToStates(t *testing.T) {
	blocks, cfg := counted(3), compact(saving())
	cfg.Store = begunAt(t, config(store.NewMemory()), blocks).Store
	require.Equal(t, stateAfter(blocks), stepped(t, cfg).sel.State)
	_, _, err := StoredState(t.Context(), cfg, 3)
	require.ErrorIs(t, err, ErrNotFound, "Decode would replace the saved states")
}

func TestExternalFinalityRecallsTheStatesOfAStoreFromTheOtherMode(t *testing.T) {
	cfg, blocks := endedAtEight(t), counted(8)
	cfg.SnapshotAtEnd, cfg.ExternalFinality = false, true
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		require.Equal(t, tipOf(blocks[:3]), query(ctx, c.Finalized))
		require.NoError(t, c.Prefer(ctx, blocks[3:5]))
		require.Equal(t, stateAfter(blocks[:5]), query(ctx, c.Selection).State)
	})
}

func TestRecallStopsForTheContextAndForALocalFailure(t *testing.T) {
	cfg := compact(snapshotsAtEnd(stored(t, 7)))
	saveAt(t, cfg, run(genesis, 1, "a"))
	open(t, cfg, func(context.Context, *Chain[tallied]) {})
	s := stepped(t, cfg)
	_, state, err := (&Chain[tallied]{s.c}).StateAt(t.Context(), 6)
	require.NoError(t, err)
	require.Equal(t, 6, state.n, "StateAt computes what the selection does not hold")

	stopped, stop := context.WithCancel(t.Context())
	stop()
	require.ErrorIs(t, s.recall(stopped), context.Canceled)
	s.c.cfg.Decode = func(io.Reader, chain.Block) (any, error) { return nil, ledger.ErrLocal }
	require.ErrorIs(t, s.recall(t.Context()), ledger.ErrLocal)
}

func TestOpenReadsFewBodiesAheadOfTheLedger(t *testing.T) {
	withStoredChain(t, func(ctx context.Context, st *bodyReads, _ []chain.Block) {
		cfg := config(st)
		cfg.Ledger = watchedLedger(func(b chain.Block) {
			pause(t, ctx)
			require.LessOrEqual(t, int(st.n.Load()), int(b.Header.BlockNo())+2*bodiesAhead)
		})
		_, _, err := newChain(ctx, eraseConfig(cfg))
		require.NoError(t, err)
	})
}

func TestEveryReplayFromTheGenesisStartsWithTheInitialState(t *testing.T) {
	cfg := compact(snapshotsAtEnd(stored(t, 2)))
	cfg.Initial.n = 100
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) { require.Equal(t, 102, query(ctx, c.Selection).State.n) })
	_, state, err := StoredState(t.Context(), cfg, 1)
	require.NoError(t, err)
	require.Equal(t, 101, state.n)
	require.Equal(t, 103, stepped(t, cfg, run(genesis, 3, "rival")...).sel.State.(tallied).n)
}

func TestOpenRefusesABlockBeyondTheRecordedTip(t *testing.T) {
	mem := stored(t, 2)
	put(t, mem, disk.Chain{}.Key('b', 3), []byte("body"))
	_, err := reopen(config(mem))
	require.ErrorIs(t, err, disk.ErrCorrupt)
}

func TestLowerKFinalizesNothingBeforeTheFirstVote(t *testing.T) {
	cfg := votedConfig()
	cfg.Store, cfg.K = stored(t, 3), 2
	_, err := reopen(cfg)
	require.ErrorContains(t, err, "K is 2, but 3 stored blocks are not final")
}
