package stm

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestYieldsOnlyWhileItPays(t *testing.T) {
	const waits = 1_000_000
	var p yieldPolicy
	clockReads := 0
	yields := func(changed bool, took time.Duration) (n int) {
		var untimed time.Duration
		for range waits {
			if !p.due() {
				continue
			}
			n++
			untimed += took
			if !p.timed() {
				p.record(changed, 0)
				continue
			}
			p.record(changed, untimed)
			untimed = 0
			clockReads++
		}
		return n
	}
	require.Equal(t, waits, yields(true, time.Microsecond), "hand-offs")
	require.Less(t, clockReads, waits/3)
	require.Less(t, yields(false, time.Microsecond), waits/500, "idle waits")
	require.LessOrEqual(t, yields(true, 20*time.Millisecond), 5+yieldsPerTiming, "behind busy goroutines")
	require.Greater(t, yields(true, time.Microsecond), waits*3/4, "hand-offs again")
}

func TestYieldPolicyRecordsAnOutcome(t *testing.T) {
	const skipped = int32(yieldSlow / yieldAmortized)
	for name, c := range map[string]struct {
		before  yieldPolicy
		changed bool
		took    time.Duration
		after   yieldPolicy
	}{
		"just in time":              {yieldPolicy{backoff: 4}, true, yieldSlow, yieldPolicy{backoff: 2, fast: 1}},
		"just in time, in a streak": {yieldPolicy{fast: yieldStreak}, true, yieldSlow, yieldPolicy{fast: yieldStreak}},
		"slow":                      {yieldPolicy{fast: yieldStreak - 1}, true, yieldSlow + 1, yieldPolicy{skip: skipped}},
		"slow, in a streak":         {yieldPolicy{fast: yieldStreak}, true, yieldSlow + 1, yieldPolicy{}},
		"very slow":                 {yieldPolicy{}, true, time.Hour, yieldPolicy{skip: yieldSkipMax}},
		"wasted":                    {yieldPolicy{backoff: 1}, false, 0, yieldPolicy{skip: 1, backoff: 3}},
		"wasted too often":          {yieldPolicy{backoff: yieldBackoffMax}, false, 0, yieldPolicy{skip: yieldBackoffMax, backoff: yieldBackoffMax}},
	} {
		c.before.record(c.changed, c.took)
		require.Equal(t, c.after, c.before, name)
	}
}

func TestYieldsAreTimedTogetherOnlyInAStreak(t *testing.T) {
	for fast, want := range map[int32]int{yieldStreak - 1: 10 * yieldsPerTiming, yieldStreak: 10} {
		p, clockReads := yieldPolicy{fast: fast}, 0
		for range 10 * yieldsPerTiming {
			if p.timed() {
				clockReads++
			}
		}
		require.Equal(t, want, clockReads)
	}
}

// yieldsFor reports whether a transaction that has found the pool empty yields before it waits.
func yieldsFor(t *testing.T, p *tokenPool) bool {
	tx := newTx()
	tx.begin()
	require.False(t, p.some.Holds(tx))
	set(t, p.free, 0) // only a transaction that yields looks for this write
	return tx.changedAfterYield()
}

func TestWaitYieldsOnlyAloneAndWhenItIsDue(t *testing.T) {
	for name, prepare := range map[string]func(*Cond){
		"alone":          func(*Cond) {},
		"another waits":  func(c *Cond) { c.waiters.Add(1) },
		"another yields": func(c *Cond) { c.yielding.Store(true) },
		"not due":        func(c *Cond) { c.yields.skip = 1 },
	} {
		p := newTokenPool()
		p.some.yields = yieldPolicy{}
		prepare(p.some)
		require.Equal(t, name == "alone", yieldsFor(t, p), name)
	}
}

// The Vars have different versions. The last case writes none.
func TestYieldFindsAWriteOfAnyVarThatWasRead(t *testing.T) {
	for written := range 3 {
		p, other := newTokenPool(), NewVar(0)
		p.some.yields = yieldPolicy{}
		provoke(t, other)
		tx := newTx()
		tx.begin()
		require.False(t, p.some.Holds(tx))
		other.Get(tx)
		provoke(t, []*Var[int]{p.free, other, NewVar(0)}[written])
		require.Equal(t, written < 2, tx.changedAfterYield(), "Var %d", written)
	}
}

func TestYieldInAStreakIsTimedFromAnEarlierOne(t *testing.T) {
	earlier := time.Unix(1, 0)
	p := newTokenPool()
	p.some.yields = yieldPolicy{fast: yieldStreak, since: earlier}
	require.True(t, yieldsFor(t, p))
	require.Equal(t, earlier, p.some.yields.since)
}

func TestEveryYieldIsTimedAndRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTokenPool()
		require.False(t, yieldsFor(t, p), "a new Cond warms up first")
		p.some.yields = yieldPolicy{}
		require.True(t, yieldsFor(t, p))
		require.True(t, yieldsFor(t, p))
		require.Equal(t, yieldPolicy{fast: 2, since: time.Now()}, p.some.yields)

		p.some.yields = yieldPolicy{fast: yieldStreak, untimed: yieldsPerTiming - 1, since: time.Now()}
		pass(2 * yieldSlow)
		require.True(t, yieldsFor(t, p))
		require.Equal(t, yieldPolicy{since: time.Now()}, p.some.yields, "a slow yield ends the streak")
	})
}

// The first run finds the pool empty, and a write follows before the yield.
func TestTransactionRunsAgainAfterAYieldUnlessItsContextHasEnded(t *testing.T) {
	for _, want := range []error{nil, context.Canceled} {
		p, runs := newTokenPool(), 0
		p.some.yields = yieldPolicy{}
		ctx := &endsAtSecondLook{Context: bg, err: want}
		require.Equal(t, want, Do(ctx, func(tx *Tx) error {
			runs++
			if !p.some.Holds(tx) {
				onItsOwn(func() { p.free.Store(bg, 1) })
				tx.Retry()
			}
			return nil
		}))
		require.Equal(t, want == nil, runs == 2)
	}
}

type endsAtSecondLook struct {
	context.Context
	err    error
	looked bool
}

func (c *endsAtSecondLook) Err() error {
	if !c.looked {
		c.looked = true
		return nil
	}
	return c.err
}

func TestYieldIsDueOnceItsWaitsAreSkipped(t *testing.T) {
	p := yieldPolicy{skip: 2}
	require.Equal(t, []bool{false, false, true, true}, []bool{p.due(), p.due(), p.due(), p.due()})
}
