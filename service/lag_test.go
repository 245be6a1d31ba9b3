package service

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/health"
)

func TestMemberIsNotReadyUntilItHasCaughtUp(t *testing.T) {
	everyProtocol(t, func(w *world) {
		w.useDefaultSnapshots()
		m := w.cluster()
		m[1].stop()
		w.add(m[0].Client, 60)
		m[1].onApply = func(ctx context.Context) { _ = env.Sleep(ctx, time.Second) }
		w.NoError(m[1].start())
		for range 100 { // before and after its first pings
			w.Zero(healthStats(m[1].status().Conditions).Ready)
			w.sleep(time.Millisecond)
		}
		for range 8 {
			w.sleep(5 * time.Second)
			w.Contains(kindsOf(m[1].status()), health.Behind)
			w.Zero(healthStats(m[1].status().Conditions).Ready)
			w.NotContains(kindsOf(m[0].status()), health.Behind)
		}
		w.sleep(time.Minute)
		w.Empty(m[1].status().Conditions)
	})
}

func TestLagIsJudgedByTime(t *testing.T) {
	var l lagTimer
	for _, step := range []struct {
		name         string
		second       int64
		theirs, ours uint64
		behind       bool
	}{
		{"at the start", 1, 100, 0, true},
		{"caught up under load", 2, 200, 100, false},
		{"after a pause of the pings", 60, 300, 200, false},
		{"at the limit", 70, 400, 299, false},
		{"beyond the limit", 71, 500, 299, true},
		{"at a target, but late", 72, 600, 300, true},
		{"at a target in time", 73, 700, 600, false},
		{"the peer has gone back", 99, 50, 600, false},
	} {
		l = l.after(probe{applied: step.theirs, heard: time.Unix(step.second, 0)}, step.ours, 10*time.Second)
		require.Equal(t, step.behind, l.behind(step.ours), step.name)
	}
}
