package stm

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/seam"
)

func clockVersion() uint64 { return clock.Load() &^ keepBit }

// varAt returns a Var that holds 0 and has a given version.
func varAt(version uint64) *Var[int] {
	v := NewVar(0)
	v.c.lock.Store(version)
	return v
}

// A commit gets the version after the clock and after all its Vars, on every path.
func TestCommitTakesTheNextVersion(t *testing.T) {
	written := func(commit func(*Tx) bool) func([]*Var[int]) {
		return func(vars []*Var[int]) {
			tx := newTx()
			tx.begin()
			vars[0].Get(tx)
			for _, v := range vars {
				v.Set(tx, 1)
			}
			require.True(t, commit(tx))
		}
	}
	stored := func(vars []*Var[int]) { vars[0].Store(bg, 1) }
	fast := written((*Tx).commit)
	slow := written(func(tx *Tx) bool { return tx.commitSlowly(0) })
	reach(clockVersion() + tick)
	for i, c := range []struct {
		commit func([]*Var[int])
		ticks  []int // the versions of the Vars, relative to the clock
		want   int
	}{
		{stored, []int{-3}, 1},
		{stored, []int{3}, 4},
		{fast, []int{-3, -2}, 1},
		{fast, []int{3, 1}, 4},
		{fast, []int{1, 3}, 4},
		{slow, []int{-3, -2}, 1},
		{slow, []int{3, 1}, 4},
		{slow, []int{1, 3}, 4},
	} {
		now := int64(clockVersion())
		var vars []*Var[int]
		for _, ticks := range c.ticks {
			vars = append(vars, varAt(uint64(now+int64(ticks)*tick)))
		}
		c.commit(vars)
		for _, v := range vars {
			require.EqualValues(t, now+int64(c.want)*tick, v.c.lock.Load(), "case %d", i)
		}
	}
}

// The first commit after a snapshot has exactly the version at which that snapshot ends.
func TestSnapshotExcludesTheNextCommit(t *testing.T) {
	for name, prepare := range map[string]func(tx *Tx, second *Var[int]){
		"plain":         func(*Tx, *Var[int]) {},
		"after a write": func(tx *Tx, _ *Var[int]) { NewVar(0).Set(tx, 1) },
		"reserved":      func(_ *Tx, second *Var[int]) { second.c.lock.Or(serialBit) },
	} {
		for otherReads := range looseReads + 2 {
			first, second := NewVar(0), NewVar(0)
			tx := newTx()
			tx.begin()
			first.Get(tx)
			for range otherReads {
				NewVar(0).Get(tx)
			}
			require.NoError(t, Do(bg, func(tx *Tx) error {
				first.Set(tx, 1)
				second.Set(tx, 1)
				return nil
			}))
			prepare(tx, second)
			require.Equal(t, unwinding{}, caught(func() { second.Get(tx) }), "%s, %d other reads", name, otherReads)
		}
	}
}

func TestClockAdvancesOnlyToAVersionThatItHasNotReached(t *testing.T) {
	now := clock.Load()
	require.Equal(t, now, reach(clockVersion()))
	require.Equal(t, now+ahead, reach(clockVersion()+tick))
	require.Equal(t, now+ahead, clock.Load())
}

// The Var that is newer than the snapshot is replaced once more, just after its value was taken.
func TestSnapshotDoesNotMovePastAValueThatWasReplaced(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		v, tx := NewVar(0), newTx()
		tx.begin()
		for range looseReads {
			NewVar(0).Get(tx)
		}
		provoke(t, v)
		taken, before := read{&v.c, v.c.lock.Load()}, tx.snap
		if replaced {
			provoke(t, v)
		}
		tx.newer(taken)
		require.Equal(t, replaced, tx.snap == before)
	}
}

func TestUnusualReadIsRepeatedIfTheLockWordHasChanged(t *testing.T) {
	v, tx := NewVar(0), newTx()
	tx.begin()
	provoke(t, v)
	_, _, taken := tx.readUnusual(&v.c, serialBit, 0)
	require.False(t, taken)
}

func TestSnapshotSurvivesAnAlternativeThatRetries(t *testing.T) {
	for name, retry := range map[string]func(*Tx) (int, error){
		"Retry":    func(tx *Tx) (int, error) { return Retry[int](tx), nil },
		"ErrRetry": func(*Tx) (int, error) { return 0, ErrRetry },
	} {
		reach(clockVersion() + tick)
		changed, unchanged := NewVar(0), varAt(clockVersion())
		tx := newTx()
		tx.begin()
		changed.Get(tx)
		provoke(t, changed)
		require.NotPanics(t, func() {
			_, _ = Select(tx, retry, func(tx *Tx) (int, error) { return unchanged.Get(tx), nil })
		}, name)
		require.True(t, tx.commit(), name)
	}
}

// The lock word of a Var that was never written is the bare flag.
func TestReservationStopsWritersAndNoReader(t *testing.T) {
	for name, write := range map[string]func(*Var[int]){
		"Store": func(v *Var[int]) { v.Store(bg, 1) },
		"Do":    func(v *Var[int]) { _ = Do(bg, add(v, 1)) },
	} {
		for _, version := range []uint64{0, tick} {
			v := varAt(version)
			holder := newTx()
			holder.escalate()
			holder.restart()
			v.Get(holder)

			reader := newTx()
			reader.begin()
			NewVar(0).Set(reader, 1)
			reader.read(&v.c)
			require.Equal(t, version, reader.rs[0].l, "a reader records the version without the flag")

			var started atomic.Bool
			var writer sync.WaitGroup
			writer.Go(func() {
				started.Store(true)
				write(v)
			})
			for !started.Load() {
				runtime.Gosched()
			}
			for range 100 {
				runtime.Gosched()
			}
			during := v.Load(bg)
			holder.endSerial()
			writer.Wait()
			require.Equal(t, []int{0, 1}, []int{during, v.Load(bg)}, "%s at version %d", name, version)
			requireQuiet(t, v)
		}
	}
}

func TestReservationFailsIfACommitCameFirst(t *testing.T) {
	v, tx := NewVar(0), newTx()
	seen := v.c.lock.Load()
	provoke(t, v)
	_, _, reserved := tx.reserve(&v.c, seen)
	require.False(t, reserved)
	require.Empty(t, tx.rs)
}

func TestOneLostRunPinsALongReader(t *testing.T) {
	for reads, want := range map[int]mode{longRun - 1: running, longRun: pinned} {
		tx := newTx()
		tx.begin()
		for range reads {
			NewVar(0).Get(tx)
		}
		tx.yield()
		got := tx.normal
		tx.endUnusual()
		require.Equal(t, want, got, "%d reads", reads)
	}
}

func TestCommitDoesNotWaitForTheRecordOfPins(t *testing.T) {
	v, reader := NewVar(0), newTx()
	reader.pin()
	defer reader.unpin()
	reader.restart()
	clock.pins.mu.Lock()
	defer clock.pins.mu.Unlock()
	provoke(t, v)
	require.Zero(t, v.Get(reader))
}

// A prune visits all that is kept, so it waits until enough has been added to pay for it.
func TestPruneWaitsForEnoughKeptValues(t *testing.T) {
	for writes, wantKept := range map[int]bool{1: true, pruneAfter: true, pruneAfter + 1: false} {
		vars := make([]Var[int], writes)
		early, late := newTx(), newTx()
		early.pin()
		for i := range vars {
			vars[i].Store(bg, 1)
		}
		late.pin()
		early.unpin()
		isKept := vars[0].c.more().kept.Load() != nil
		isListed := clock.pins.keep.Load() != nil
		late.unpin()
		require.Equal(t, []bool{wantKept, wantKept}, []bool{isKept, isListed}, "%d writes", writes)
	}
}

func TestOwnWriteIsSeenAfterReadsOfOtherVars(t *testing.T) {
	written, others := NewVar(0), make([]Var[int], 8)
	require.NoError(t, Do(bg, func(tx *Tx) error {
		written.Set(tx, 1)
		for i := range others {
			others[i].Get(tx)
			require.Equal(t, 1, written.Get(tx))
		}
		return nil
	}))
}

// Get takes an old Var at once only while the run has written nothing.
func TestOwnWriteIsSeenAfterWhateverRenewsTheSnapshot(t *testing.T) {
	for name, renew := range map[string]func(tx *Tx){
		"nothing":        func(*Tx) {},
		"an alternative": func(tx *Tx) { OrElse(tx, Retry[int], NewVar(0).Get) },
		"a newer Var":    func(tx *Tx) { varAt(clockVersion() + tick).Get(tx) },
	} {
		v, tx := NewVar(0), newTx()
		tx.begin()
		for range looseReads {
			NewVar(0).Get(tx)
		}
		tx.bloom = ^uint64(0) // Set takes its slow path
		v.Set(tx, 1)
		renew(tx)
		require.Equal(t, 1, v.Get(tx), name)
	}
}

// A commit that fails leaves the version as it was, so a lock alone must not end a wait.
func TestWaitOutlastsACommitThatFails(t *testing.T) {
	for range 20 {
		v := varAt(lockBit)
		n := &node{c: &v.c}
		started, unchanged := make(chan struct{}), make(chan bool)
		go func() {
			close(started)
			unchanged <- n.add()
		}()
		<-started
		runtime.Gosched()
		v.c.lock.Store(0)
		require.True(t, <-unchanged)
	}
}

type abortingWorld struct{ seam.World }

func (abortingWorld) Aborted() {}

func TestOneSimulatedConflictAbortsOnlyAWriter(t *testing.T) {
	for _, writes := range []bool{false, true} {
		v, tx := NewVar(0), newTx()
		tx.begin()
		v.Get(tx)
		if writes {
			v.Set(tx, 1)
		}
		tx.loser = &v.c
		require.Equal(t, writes, tx.restartIfLost(abortingWorld{}, nil))
	}
}
