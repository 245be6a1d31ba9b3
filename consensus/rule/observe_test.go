package rule_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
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
	var evaluations atomic.Int64
	table := rule.Table[*rule.Timer]{Name: "egg", New: func(s *rule.Space) *rule.Timer { return s.Timer("boiling") }, Rules: []rule.Rule[*rule.Timer]{
		rule.On("start", func(tx *rule.Tx, timer *rule.Timer, _ time.Duration) bool {
			evaluations.Add(1) // an effect on purpose: it is what the test measures
			return tx.Given("idle", !timer.Armed(tx))
		}, func(tx *rule.Tx, timer *rule.Timer, d time.Duration) { timer.Arm(tx, d) }),
		rule.Upon("ring", func(tx *rule.Tx, timer *rule.Timer) bool {
			return tx.Given("started", timer.Armed(tx)) && tx.Given("time is up", timer.Expired(tx))
		}, func(tx *rule.Tx, timer *rule.Timer) { timer.Stop(tx) }),
	}}
	log := new(firingLog)
	m, err := rule.Open(ruletap.With(t.Context(), log), table, rule.Wiring{})
	require.NoError(t, err)
	start := func(d time.Duration) {
		require.NoError(t, m.Post(t.Context(), rule.Host, d))
		require.NoError(t, m.Turn(t.Context()))
	}

	start(0)
	require.Empty(t, log.fired)
	require.EqualValues(t, 1, evaluations.Load())

	log.watching = true
	start(0)
	require.Equal(t, []ruletap.Firing{
		{Rule: "start", Held: []string{"idle"}},
		{Rule: "ring", Held: []string{"started", "time is up"}, Timer: "boiling"},
	}, log.fired)

	start(time.Hour)
	require.Equal(t, []ruletap.Wait{{Rule: "ring", Held: []string{"started"}, Condition: "time is up", Timer: true}}, rule.WaitsAtRest(m))
}
