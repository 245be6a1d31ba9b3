package chainsel

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"iter"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

var errBroken = errors.New("broken")

// The ways in which a faulty store interrupts an operation.
const (
	failedRead   = "a read fails"
	refusedWrite = "a batch is refused"
	failedWrite  = "a batch is accepted and then fails"
	stopInWrite  = "the program stops while a batch takes effect"
)

// faulty interrupts one operation of a store. It works again afterwards, so an ignored error stays unreported.
type faulty struct {
	store.Store
	how     string
	left    int    // counts down to the interrupted operation
	unread  string // the kind of key that the failed read was for
	stop    func()
	observe func(*store.Batch, store.Durability)

	counting sync.Mutex // both tasks of an open chain count down
}

func (f *faulty) strikes(how string) bool {
	if f.how != how {
		return false
	}
	f.counting.Lock()
	defer f.counting.Unlock()
	f.left--
	return f.left == 0
}

func (f *faulty) Get(key []byte) ([]byte, error) {
	if f.strikes(failedRead) {
		f.unread = string(key[len(disk.Prefix)])
		return nil, errBroken
	}
	return f.Store.Get(key)
}

func (f *faulty) Scan(from, to []byte) iter.Seq2[store.Entry, error] {
	if f.strikes(failedRead) {
		f.unread = string(from[len(disk.Prefix)])
		return func(yield func(store.Entry, error) bool) { yield(store.Entry{}, errBroken) }
	}
	return f.Store.Scan(from, to)
}

func (f *faulty) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	if f.observe != nil {
		f.observe(b, d)
	}
	if f.strikes(refusedWrite) {
		return nil, errBroken
	}
	if d > store.Queued && f.strikes(failedWrite) {
		return store.DoneTicket(errBroken), nil
	}
	ticket, err := f.Store.Apply(ctx, b, d)
	if err == nil && f.strikes(stopInWrite) {
		f.stop()
		return store.DoneTicket(ctx.Err()), nil
	}
	return ticket, err
}

// compact gives cfg a codec whose states have a few bytes.
func compact(cfg Config[tallied]) Config[tallied] {
	cfg.Encode = func(s tallied) iter.Seq[[]byte] {
		return slices.Values([][]byte{binary.BigEndian.AppendUint64(nil, uint64(s.n)), nil, s.hash[:]})
	}
	cfg.Decode = func(r io.Reader, _ chain.Block) (tallied, error) {
		var raw [40]byte
		_, err := io.ReadFull(r, raw[:])
		return tallied{int(binary.BigEndian.Uint64(raw[:])), chain.Hash(raw[8:])}, err
	}
	return cfg
}

// stateAfter returns the state after some blocks that start at the genesis.
func stateAfter(blocks []chain.Block) (state tallied) {
	for _, b := range blocks {
		state, _ = tally{}.Apply(state, b)
	}
	return state
}

// compactSnapshot is snapshotAfter for the codec of compact.
func compactSnapshot(blocks []chain.Block) chain.Snapshot {
	raw := slices.Concat(slices.Collect(compact(Config[tallied]{}).Encode(stateAfter(blocks)))...)
	return chain.Snapshot{After: blocks[len(blocks)-1], Bytes: uint64(len(raw)), State: bytes.NewReader(raw)}
}

// script is a series of calls, each of which moves the selection at most once.
type script struct {
	cfg      Config[tallied]
	optional []string // kinds of keys for whose reading there may be a fallback
	calls    []func(context.Context, *Chain[tallied]) error
}

func (s *script) call(f func(context.Context, *Chain[tallied]) error) { s.calls = append(s.calls, f) }

func (s *script) add(blocks ...chain.Block) {
	for _, b := range blocks {
		s.call(func(ctx context.Context, c *Chain[tallied]) error {
			added, err := c.AddBlock(ctx, b)
			if err == nil {
				_, err = added.Wait(ctx)
			}
			return err
		})
	}
}

// votedScript stages a fork, prefers it, finalizes, takes snapshots, prunes and jumps.
func votedScript() script {
	s := script{cfg: compact(votedConfig()), optional: []string{"h"}}
	s.cfg.K, s.cfg.SnapshotEvery, s.cfg.Retain = 2, 1, 1
	s.cfg.VolatileBytesMax, s.cfg.StagedBytesMax = 1000, 10_000
	s.cfg.CheckLink = func(_, _ *chain.Header, _ tallied) error { return nil }
	staged := after(genesis, strings.Repeat(".", 1000))
	rest := run(staged.Header.Tip(), 5, "rest")
	s.add(run(genesis, 2, "ours")...)
	s.add(staged)
	s.call(func(ctx context.Context, c *Chain[tallied]) error { return c.Prefer(ctx, []chain.Block{staged}) })
	for _, b := range rest {
		s.call(func(ctx context.Context, c *Chain[tallied]) error { return c.Finalize(ctx, b) })
	}
	s.add(run(tipOf(rest), 1, "last")...)
	s.call(func(ctx context.Context, c *Chain[tallied]) error { return c.Prefer(ctx, nil) })
	s.call(func(ctx context.Context, c *Chain[tallied]) error { return c.Jump(ctx, compactSnapshot(counted(9))) })
	return s
}

// resumedScript resumes from the snapshot of a tip, switches below it, and jumps to a rival of the new tip.
func resumedScript(t *testing.T) script {
	s, ours := script{cfg: compact(snapshotsAtEnd(store.NewMemory()))}, run(genesis, 3, "ours")
	s.cfg.K, s.cfg.CompareHeaders = 2, byLength
	s.optional = []string{"h", "b", "s"} // Open passes over a snapshot that it cannot use
	open(t, s.cfg, func(ctx context.Context, c *Chain[tallied]) { add(t, ctx, c, ours...) })
	s.add(run(tipOf(ours[:2]), 2, "fork")...)
	s.call(func(ctx context.Context, c *Chain[tallied]) error { return c.Jump(ctx, compactSnapshot(counted(4))) })
	return s
}

// position is what a restart must not lose.
type position struct {
	tip, final chain.Tip
	anchor     chain.BlockNo
	state      tallied
}

func positionOf(ctx context.Context, c *Chain[tallied]) position {
	return query(env.WithoutCancel(ctx), func(tx *stm.Tx) position {
		return position{c.Tip(tx), c.Finalized(tx), c.Selection(tx).Fragment.Anchor().BlockNo, c.Selection(tx).State}
	})
}

// play runs a script on st, which gets a copy of the script's store. It returns the positions after
// Open and after each call that succeeded, and the one that readers saw last.
func (s script) play(st *faulty) (reached []position, shown position, _ error) {
	st.Store = s.cfg.Store.(*store.Memory).Reopen()
	s.cfg.Store = st
	report := sim.Run(1, func(ctx context.Context) error {
		ctx, st.stop = env.WithCancel(ctx)
		defer st.stop()
		return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			c, err := Open(ctx, scope, s.cfg)
			if err != nil {
				return err
			}
			reached = append(reached, positionOf(ctx, c))
			defer func() { shown = positionOf(ctx, c) }()
			for _, call := range s.calls {
				if err := call(ctx, c); err != nil {
					return err
				}
				reached = append(reached, positionOf(ctx, c))
				if err := env.Sleep(ctx, 1); err != nil { // until all other tasks are idle
					return err
				}
			}
			return nil
		})
	})
	return reached, shown, report.Err
}

// restart opens what a run has left, reads all its blocks, and returns its position.
func (s script) restart(t *testing.T, st store.Store) position {
	s.cfg.Store = st
	s.cfg.K += 9 // only the stored anchor says what is final
	ctx, c := t.Context(), &Chain[tallied]{stepped(t, s.cfg).c}
	found := positionOf(ctx, c)
	for n := max(1, c.Oldest().BlockNo); n <= found.tip.BlockNo; n++ {
		_, err := c.BlockAt(ctx, n)
		require.NoError(t, err)
	}
	return found
}

func TestInterruptionAtEveryStepIsReportedAndLosesNothing(t *testing.T) {
	for _, s := range []script{votedScript(), resumedScript(t)} {
		want, _, err := s.play(new(faulty))
		require.NoError(t, err)
		for _, how := range []string{failedRead, refusedWrite, failedWrite, stopInWrite} {
			for n := 1; ; n++ {
				st := &faulty{how: how, left: n}
				reached, shown, err := s.play(st)
				if st.left > 0 {
					break
				}
				switch {
				case err == nil && (how == stopInWrite || slices.Contains(s.optional, st.unread)):
					require.Equal(t, want, reached, "%s: %d", how, n)
				case how == stopInWrite:
					require.ErrorIs(t, err, context.Canceled, "%s: %d", how, n)
				default:
					require.ErrorIs(t, err, errBroken, "%s: %d", how, n)
				}
				require.NotErrorIs(t, err, ErrInvalid, "%s: %d", how, n)
				require.NotErrorIs(t, err, disk.ErrCorrupt, "%s: %d", how, n)
				require.True(t, slices.Equal(want[:len(reached)], reached), "%s: %d", how, n)

				found := s.restart(t, st.Store)
				// The interrupted call may have taken effect. Finalize does so in two steps.
				before, next := want[max(len(reached)-1, 0)], want[min(len(reached), len(want)-1)]
				steps := []position{before, {next.tip, before.final, next.anchor, next.state}, next}
				require.Contains(t, steps, found, "%s: %d", how, n)
				require.LessOrEqual(t, slices.Index(steps, shown), slices.Index(steps, found), "%s: %d", how, n)
			}
		}
	}
}

func TestEveryWriteIsAsDurableAsItMustBe(t *testing.T) {
	for given, configured := range map[store.Durability]store.Durability{0: store.Durable, store.Visible: store.Visible} {
		s, seen := votedScript(), map[string]store.Durability{}
		s.cfg.Durability = given
		_, _, err := s.play(&faulty{observe: func(b *store.Batch, d store.Durability) {
			purpose := purposeOf(b)
			if weakest, ok := seen[purpose]; purpose != "" && (!ok || d < weakest) {
				seen[purpose] = d
			}
		}})
		require.NoError(t, err)
		require.Equal(t, map[string]store.Durability{
			"snapshot or jump": store.Durable, "move": configured, "finality": configured,
			"staging": store.Visible, "deletion after a jump": store.Visible,
		}, seen)
	}
}

// purposeOf tells a batch by its keys. It returns "" for those that a crash may lose at any time.
func purposeOf(b *store.Batch) string {
	puts, deletes := map[byte]bool{}, map[byte]bool{}
	for op := range b.Ops() {
		kind := op.Key[len(disk.Prefix)]
		puts[kind] = puts[kind] || !op.Delete
		deletes[kind] = deletes[kind] || op.Delete
	}
	switch {
	case puts['m']:
		return "snapshot or jump"
	case puts['h']:
		return "move"
	case puts['f']:
		return "finality"
	case puts['v'] || deletes['v']:
		return "staging"
	case deletes['h'] && !puts['t']:
		return "deletion after a jump"
	}
	return ""
}
