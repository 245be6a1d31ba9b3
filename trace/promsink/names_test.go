package promsink

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
)

func TestUnitsComeOnce(t *testing.T) {
	type figures struct {
		IdleTotal time.Duration
		Work      map[string]time.Duration `metric:"work_seconds_total"`
	}
	//lint:ignore ST1011 the test is about field names that already end in their unit
	type event struct{ SyncSeconds, Wait, LagTotal time.Duration }
	r := prometheus.NewPedanticRegistry()
	Poll(r, func() (figures, error) { return figures{1, map[string]time.Duration{"a": 1}}, nil })
	To[event](r, "log").Emit(t.Context(), event{1, 1, 1})
	families, err := r.Gather()
	require.NoError(t, err)
	var got []string
	for _, f := range families {
		got = append(got, f.GetName()+" "+f.GetType().String())
	}
	require.ElementsMatch(t, []string{
		"idle_seconds_total COUNTER", "work_seconds_total COUNTER", "events_total COUNTER",
		"log_sync_seconds HISTOGRAM", "log_wait_seconds HISTOGRAM", "log_lag_total_seconds HISTOGRAM",
	}, got)
}

func TestTwoDurationsCannotShareAName(t *testing.T) {
	type event struct {
		Wait  time.Duration
		Other time.Duration `metric:"wait_seconds"`
	}
	const want = "promsink: two durations of an event are named log_wait_seconds: tag one with `metric:\"name\"`"
	require.PanicsWithValue(t, want, func() { To[event](prometheus.NewRegistry(), "log") })
}
