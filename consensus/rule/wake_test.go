package rule_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

func TestASyncWakesOnlyGuardsThatReadSynced(t *testing.T) {
	type state struct {
		log  *rule.Log[int]
		seen *rule.Var[uint64]
	}
	evaluations := 0
	countedLast := func(tx *rule.Tx, s state) uint64 {
		evaluations++
		return s.log.Last(tx)
	}
	m := open(t, rule.Table[state]{
		Name: "sync",
		New: func(s *rule.Space) state {
			return state{rule.NewLog[int](s, "log"), rule.Volatile(s, "seen", uint64(0))}
		},
		Rules: []rule.Rule[state]{
			rule.On("append", func(*rule.Tx, state, int) bool { return true },
				func(tx *rule.Tx, s state, entry int) { s.log.Append(tx, entry) }),
			rule.Upon("reads Last", func(tx *rule.Tx, s state) bool {
				return tx.Given("long", countedLast(tx, s) > 1000)
			}, func(*rule.Tx, state) {}),
			rule.Upon("reads Synced", func(tx *rule.Tx, s state) bool {
				return tx.Given("synced more", s.log.Synced(tx) > s.seen.Get(tx))
			}, func(tx *rule.Tx, s state) { s.seen.Set(tx, s.log.Synced(tx)) }),
		},
	}, rule.Wiring{})

	ctx, cancel := context.WithCancel(t.Context())
	cancel() // a turn that would wait fails instead
	for entry := range 10 {
		require.NoError(t, m.Post(ctx, rule.Host, entry))
		require.NoError(t, m.Turn(ctx), "the append")
		require.NoError(t, m.Turn(ctx), "the sync")
		require.ErrorIs(t, m.Turn(ctx), context.Canceled, "nothing is left to do")
		require.EqualValues(t, entry+1, m.State.seen.Get(&rule.Tx{}))
	}
	require.Equal(t, 10, evaluations)
}

const timerLength = 10 * time.Second

// runTimer runs a module that arms a timer, calls out, and ends when the timer expires.
func runTimer(ctx context.Context, out func(context.Context) error) error {
	m, err := rule.Open(ctx, rule.Table[*rule.Timer]{
		Name: "timer",
		New:  func(s *rule.Space) *rule.Timer { return s.Timer("timeout") },
		Rules: []rule.Rule[*rule.Timer]{
			rule.On("arm", func(*rule.Tx, *rule.Timer, string) bool { return true },
				func(tx *rule.Tx, timer *rule.Timer, _ string) {
					timer.Arm(tx, timerLength)
					tx.Send(rule.Host, "armed")
				}),
			rule.Upon("expire", func(tx *rule.Tx, timer *rule.Timer) bool { return tx.Given("expired", timer.Expired(tx)) },
				func(tx *rule.Tx, timer *rule.Timer) { timer.Stop(tx); tx.End() }),
		},
	}, rule.Wiring{Out: func(ctx context.Context, _ []rule.Message) error { return out(ctx) }})
	if err == nil {
		err = m.Post(ctx, rule.Host, "arm")
	}
	if err != nil {
		return err
	}
	return m.Run(ctx)
}

func TestASlowOutDoesNotPostponeTimers(t *testing.T) {
	for _, delay := range []time.Duration{0, timerLength / 2, timerLength, 3 * timerLength} {
		var took time.Duration
		report := sim.Run(1, func(ctx context.Context) error {
			start := env.Now(ctx)
			defer func() { took = env.Since(ctx, start) }()
			return runTimer(ctx, func(ctx context.Context) error { return env.Sleep(ctx, delay) })
		})
		require.NoError(t, report.Err)
		require.Equal(t, max(timerLength, delay), took, "Out takes %v", delay)
	}
}

func TestAModuleSleepsAfterItsClockIsSetBack(t *testing.T) {
	var took time.Duration
	report := sim.Run(1, func(ctx context.Context) error {
		start, node := env.Now(ctx), simnode.New(ctx, "node", simnode.Clock{})
		err := node.Start(ctx, func(ctx context.Context) error {
			return runTimer(ctx, func(context.Context) error { return nil })
		})
		if err == nil {
			err = env.Sleep(ctx, time.Second)
		}
		if err != nil {
			return err
		}
		node.StepClock(-time.Minute)
		defer func() { took = env.Since(ctx, start) }()
		return node.Wait(ctx)
	}, sim.StepsMax(200))
	require.NoError(t, report.Err)
	require.Equal(t, timerLength+time.Minute, took)
}

func TestACancelledTurnLeavesNoStaleGuard(t *testing.T) {
	gate := stm.NewVar(false)
	m := open(t, rule.Table[*cells]{Name: "cancelled", New: newCells(1), Rules: []rule.Rule[*cells]{
		rule.Upon("first", func(tx *rule.Tx, c *cells) bool { return tx.Given("zero", c.v[0].Get(tx) == 0) },
			func(tx *rule.Tx, c *cells) { c.v[0].Set(tx, 1) }),
		rule.Upon("third", func(tx *rule.Tx, c *cells) bool { return tx.Given("two", c.v[0].Get(tx) == 2) },
			func(tx *rule.Tx, c *cells) { tx.Outer().Check(gate.Get(tx.Outer())); c.v[0].Set(tx, 3) }),
		rule.Upon("second", func(tx *rule.Tx, c *cells) bool { return tx.Given("one", c.v[0].Get(tx) == 1) },
			func(tx *rule.Tx, c *cells) { c.v[0].Set(tx, 2) }),
	}}, rule.Wiring{})

	ctx, cancel := context.WithCancel(t.Context())
	cancel() // a turn that would wait fails instead
	require.ErrorIs(t, m.Turn(ctx), context.Canceled)
	gate.Store(ctx, true)
	require.NoError(t, m.Turn(ctx))
	require.Equal(t, 3, m.State.v[0].Get(&rule.Tx{}))
}
