package rule_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
)

func TestASyncWakesOnlyGuardsThatReadSynced(t *testing.T) {
	type state struct {
		log  *rule.Log[int]
		seen *rule.Var[uint64]
	}
	evaluations := 0
	m := open(t, rule.Table[state]{
		Name: "sync",
		New: func(s *rule.Space) state {
			return state{rule.NewLog[int](s, "log"), rule.Volatile(s, "seen", uint64(0))}
		},
		Rules: []rule.Rule[state]{
			rule.On("append", func(*rule.Tx, state, int) bool { return true },
				func(tx *rule.Tx, s state, entry int) { s.log.Append(tx, entry) }),
			rule.Upon("reads Last", func(tx *rule.Tx, s state) bool {
				evaluations++
				return tx.Given("long", s.log.Last(tx) > 1000)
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

func TestASlowOutDoesNotPostponeTimers(t *testing.T) {
	const timeout = 10 * time.Second
	table := rule.Table[*rule.Timer]{
		Name: "timer",
		New:  func(s *rule.Space) *rule.Timer { return s.Timer("timeout") },
		Rules: []rule.Rule[*rule.Timer]{
			rule.On("arm", func(*rule.Tx, *rule.Timer, string) bool { return true },
				func(tx *rule.Tx, timer *rule.Timer, _ string) { timer.Arm(tx, timeout); tx.Send(rule.Host, "armed") }),
			rule.Upon("expire", func(tx *rule.Tx, timer *rule.Timer) bool { return tx.Given("expired", timer.Expired(tx)) },
				func(tx *rule.Tx, timer *rule.Timer) { timer.Stop(tx); tx.End() }),
		},
	}
	for _, delay := range []time.Duration{0, timeout / 2, timeout, 3 * timeout} {
		var took time.Duration
		report := sim.Run(1, func(ctx context.Context) error {
			m, err := rule.Open(ctx, table, rule.Wiring{Out: func(ctx context.Context, _ []rule.Message) error { return env.Sleep(ctx, delay) }})
			if err == nil {
				err = m.Post(ctx, rule.Host, "arm")
			}
			if err != nil {
				return err
			}
			start := env.Now(ctx)
			err = m.Run(ctx)
			took = env.Now(ctx).Sub(start)
			return err
		})
		require.NoError(t, report.Err)
		require.Equal(t, max(timeout, delay), took, "Out takes %v", delay)
	}
}
