package rule

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/ruletap"
)

type firingLog struct {
	ruletap.Observer
	watching bool
	fired    []ruletap.Firing
}

func (l *firingLog) Watching() bool                            { return l.watching }
func (l *firingLog) Fired(_ context.Context, f ruletap.Firing) { l.fired = append(l.fired, f) }

func TestObserverCostsNothingUntilItWatches(t *testing.T) {
	evaluations := 0
	table := Table[*Timer]{Name: "egg", New: func(s *Space) *Timer { return s.Timer("boiling") }, Rules: []Rule[*Timer]{
		On("start", func(tx *Tx, timer *Timer, _ time.Duration) bool {
			evaluations++
			return tx.Given("idle", !timer.Armed(tx))
		}, func(tx *Tx, timer *Timer, d time.Duration) { timer.Arm(tx, d) }),
		Upon("ring", func(tx *Tx, timer *Timer) bool {
			return tx.Given("started", timer.Armed(tx)) && tx.Given("time is up", timer.Expired(tx))
		}, func(tx *Tx, timer *Timer) { timer.Stop(tx) }),
	}}
	log := new(firingLog)
	m, err := Open(ruletap.With(t.Context(), log), table, Wiring{})
	require.NoError(t, err)
	start := func(d time.Duration) {
		require.NoError(t, m.Post(t.Context(), Host, d))
		require.NoError(t, m.Turn(t.Context()))
	}

	start(0)
	require.Empty(t, log.fired)
	require.Equal(t, 1, evaluations)

	log.watching = true
	start(0)
	require.Equal(t, []ruletap.Firing{
		{Rule: "start", Held: []string{"idle"}},
		{Rule: "ring", Held: []string{"started", "time is up"}, Timer: "boiling"},
	}, log.fired)

	start(time.Hour)
	require.Equal(t, []ruletap.Wait{{Rule: "ring", Held: []string{"started"}, Condition: "time is up", Timer: true}}, m.untyped.waits())
}
