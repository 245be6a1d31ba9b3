package stm

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/sim"
)

func untilPositive(v *Var[int]) func(*Tx) error {
	return func(tx *Tx) error {
		tx.Check(v.Get(tx) > 0)
		return nil
	}
}

// simulate runs a scenario that must succeed, under several schedules.
func simulate(t *testing.T, scenario func(ctx context.Context), options ...sim.Option) {
	t.Helper()
	for seed := range uint64(16) {
		require.NoError(t, sim.Run(seed, func(ctx context.Context) error {
			scenario(ctx)
			return nil
		}, options...).Err, "seed %d", seed)
	}
}

// settle returns when all other tasks wait, since virtual time passes only then.
func settle(ctx context.Context) {
	second, cancel := seam.WithTimeout(ctx, time.Second)
	defer cancel()
	_ = Do(second, Retry[error])
}

func TestSimulationRecordsWhatEachStepUsedAndWhereItsVarsCameFrom(t *testing.T) {
	report := sim.Run(1, func(ctx context.Context) error {
		var old *Var[int]
		onItsOwn(func() { old = NewVar(0).Label("old") })
		loaded, stored, read := NewVar(0).Label("loaded"), NewVar(0).Label("stored"), NewVar(0).Label("read")
		loaded.Load(ctx)
		stored.Store(ctx, 1)
		_ = Do(ctx, func(tx *Tx) error {
			stored.Set(tx, read.Get(tx))
			return errBoom
		})
		limited, cancel := seam.WithTimeout(ctx, time.Second)
		defer cancel()
		_ = Do(limited, untilPositive(read))
		_ = Do(limited, untilPositive(read))
		return Do(ctx, func(tx *Tx) error {
			read.Get(tx)
			return untilPositive(old)(tx)
		})
	}, sim.Record())
	want := []string{
		`0s main: reads loaded`,
		`0s main: writes stored`,
		`0s main: reads read`,
		`0s main: reads ctx#\d+ read waits`,
		`1s timer: writes ctx#\d+ wakes main`,
		`1s main: reads ctx#\d+ read`,
		`1s main: reads ctx#\d+ read`,
		`1s main: reads ctx#\d+ read old waits`,
	}
	require.Len(t, report.Trace, len(want))
	for i, line := range report.Trace {
		require.Regexp(t, want[i]+"$", line)
	}
	for _, label := range []string{"loaded", "stored", "read"} {
		require.Regexp(t, `^created at world_test.go:\d+$`, report.Record.Origins[slices.Index(report.Record.Vars, label)])
	}
	require.Regexp(t, `(?s)main waits for read, old\n.*old first used at world_test.go:\d+`, report.Err)
}

func TestSimulatedTransactionHasVirtualTimeAndRunsItsHooks(t *testing.T) {
	simulate(t, func(ctx context.Context) {
		at := seam.From(ctx).Now().Add(time.Hour)
		var committed time.Time
		require.NoError(t, Do(ctx, func(tx *Tx) error {
			now := tx.Now()
			tx.WakeAt(at)
			tx.Check(!now.Before(at))
			tx.OnCommit(func() { committed = now })
			return nil
		}))
		require.Equal(t, at, committed)
	})
}

func TestSimulatedWaitIsListedUnderItsContextWhileItLasts(t *testing.T) {
	simulate(t, func(ctx context.Context) {
		v, listing := NewVar(0), &underWaits{Context: ctx}
		join := seam.From(ctx).Spawn("waiter", func() { _ = Do(listing, untilPositive(v)) })
		settle(ctx)
		require.NotNil(t, parkedUnder(listing))
		v.Store(ctx, 1)
		join()
		require.Nil(t, parkedUnder(listing))
	})
}

func TestSimulationRefusesATransactionInsideABody(t *testing.T) {
	report := sim.Run(1, func(ctx context.Context) error {
		return Do(ctx, func(*Tx) error { return Do(ctx, add(NewVar(0), 1)) })
	})
	require.ErrorAs(t, report.Err, new(*sim.PanicError))
}

func TestVarBelongsToOneSimulationWhileThatRuns(t *testing.T) {
	v := NewVar(0).Label("v")
	outside := func(f func()) (complaint any) {
		onItsOwn(func() { complaint = caught(f) })
		return complaint
	}
	poll := func() {
		_, w, _ := Poll(bg, untilPositive(v))
		w.Stop()
	}
	another := func() error { return sim.Run(2, func(ctx context.Context) error { return Do(ctx, add(v, 0)) }).Err }
	simulate(t, func(ctx context.Context) {
		v.Load(ctx)
		const owned = "stm: Var v belongs to a running simulation"
		require.Equal(t, owned, outside(poll))
		require.Equal(t, owned, outside(func() { _ = Do(bg, untilPositive(v)) }))
		var err error
		onItsOwn(func() { err = another() })
		require.ErrorContains(t, err, "stm: Var v belongs to another running simulation")
	})
	simulate(t, func(context.Context) { require.Nil(t, outside(poll), "its simulation has ended") })
	require.NoError(t, another())
}

func TestSimulationNoticesAWriteFromOutside(t *testing.T) {
	for _, readsAgain := range []bool{false, true} {
		v := NewVar(0)
		report := sim.Run(1, func(ctx context.Context) error {
			return Do(ctx, func(tx *Tx) error {
				v.Get(tx)
				onItsOwn(func() { v.Store(bg, 1) })
				if readsAgain {
					v.Get(tx)
				}
				return nil
			})
		})
		require.ErrorContains(t, report.Err, shared)
	}
}

// An exploration compares runs in which the Vars are touched in different orders.
func TestExploredVarsAreNumberedWhenTheyAreMade(t *testing.T) {
	var ids [2][2]uint32
	for first := range ids {
		simulate(t, func(ctx context.Context) {
			vars := []*Var[int]{NewVar(0), NewVar(0)}
			for _, i := range []int{first, 1 - first} {
				ids[first][i] = vars[i].c.id(seam.From(ctx))
			}
		}, sim.Alone())
	}
	require.Equal(t, ids[0], ids[1])
	require.NotEqual(t, ids[0][0], ids[0][1])
}

// overlapping is a world in which writes of some Vars overlap the first attempt of a transaction.
type overlapping struct {
	seam.World
	written []uint32
	aborts  int
}

func (w *overlapping) Contended() bool            { return w.aborts == 0 }
func (w *overlapping) Overwritten(id uint32) bool { return slices.Contains(w.written, id) }
func (w *overlapping) Aborted()                   { w.aborts++ }

// Vars 0 and 1 are overwritten, and Var 2 is not. Var 3 had the number of Var 0 in an earlier simulation.
func TestSimulatedAttemptIsAbortedWhereProductionWouldAbortIt(t *testing.T) {
	for _, c := range []struct {
		reads        []int
		writes       bool
		result       error
		aborts, ends int
	}{
		{reads: []int{3}, writes: true, aborts: 0, ends: 1},
		{reads: []int{2}, writes: true, aborts: 0, ends: 1},
		{reads: []int{0, 2, 0}, aborts: 0, ends: 1},
		{reads: []int{0}, writes: true, result: errBoom, aborts: 0, ends: 1},
		{reads: []int{0}, writes: true, aborts: 1, ends: 2},
		{reads: []int{0, 1}, aborts: 1, ends: 1},
	} {
		simulate(t, func(ctx context.Context) {
			vars, out, ends := []*Var[int]{NewVar(0), NewVar(0), NewVar(0), NewVar(0)}, NewVar(0), 0
			world := &overlapping{World: seam.From(ctx)}
			world.written = []uint32{vars[0].c.id(world), vars[1].c.id(world)}
			vars[3].c.owner.Store(uint64(world.written[0]))
			err := doUnusual(ctx, world, nil, func(tx *Tx) error {
				for _, i := range c.reads {
					vars[i].Get(tx)
				}
				if c.writes {
					out.Set(tx, 1)
				}
				ends++
				return c.result
			})
			require.Equal(t, c.result, err)
			require.Equal(t, []int{c.aborts, c.ends}, []int{world.aborts, ends}, "%+v", c)
		})
	}
}

// lagging is a world in which the news of the first write does not reach a waiter.
type lagging struct {
	seam.World
	missed bool
}

func (w *lagging) Unpark(token *seam.Token) {
	if w.missed {
		w.World.Unpark(token)
	}
	w.missed = true
}

func TestSimulatedWaiterThatHasMissedAWriteHearsOfTheNext(t *testing.T) {
	simulate(t, func(ctx context.Context) {
		v, world := NewVar(0), &lagging{World: seam.From(ctx)}
		join := world.Spawn("waiter", func() { _ = doUnusual(context.WithoutCancel(ctx), world, nil, untilPositive(v)) })
		settle(ctx)
		v.Store(ctx, 1)
		v.Store(ctx, 2)
		join()
	})
}

// The first waiter is alone, and so watches the Var itself. The others queue, and the second gives up.
func TestCondQueuesInASimulationButNotInAnExploration(t *testing.T) {
	for _, explores := range []bool{false, true} {
		options, wantRuns := []sim.Option(nil), 1
		if explores {
			options, wantRuns = []sim.Option{sim.Alone()}, 3
		}
		simulate(t, func(ctx context.Context) {
			start, p := seam.From(ctx).Now(), newTokenPool()
			p.some = NewCond(func(tx *Tx) bool {
				require.Less(t, tx.Now().Sub(start).Abs(), time.Hour, "the time is the simulation's")
				return p.free.Get(tx) > 0
			})
			impatient, giveUp := seam.WithCancel(ctx)
			var joins []func()
			for i, ctx := range []context.Context{ctx, impatient, ctx, ctx, ctx} {
				joins = append(joins, seam.From(ctx).Spawn(fmt.Sprint(i), func() { _ = Do(ctx, p.take) }))
				settle(ctx)
			}
			giveUp(nil)
			p.free.Store(ctx, 1)
			settle(ctx)
			require.Zero(t, p.free.Load(ctx))
			p.runs.Store(0)
			p.free.Store(ctx, 1)
			settle(ctx)
			require.LessOrEqual(t, p.runs.Load(), int64(wantRuns+1), "the one that watches for itself may run too")
			require.GreaterOrEqual(t, p.runs.Load(), int64(wantRuns))
			p.free.Store(ctx, 2)
			for _, join := range joins {
				join()
			}
			p.requireIdle(t)
			require.Zero(t, p.some.waiters.Load())
		}, options...)
	}
}
