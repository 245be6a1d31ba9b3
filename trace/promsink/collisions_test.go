package promsink

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
)

func TestFiguresOfOneNameAreRefused(t *testing.T) {
	type direction struct{ Bytes uint64 }
	type traffic struct{ In, Out direction }
	require.Panics(t, func() { Poll(prometheus.NewRegistry(), func() (traffic, error) { return traffic{}, nil }) })
}

func TestEventsOfOneComponentShareAHistogram(t *testing.T) {
	type read struct{ Took time.Duration }
	type wrote struct{ Took time.Duration }
	r := prometheus.NewRegistry()
	To[read](r, "db")(t.Context(), read{time.Second})
	To[wrote](r, "db")(t.Context(), wrote{time.Second})
	families, err := r.Gather()
	require.NoError(t, err)
	require.Equal(t, "db_took_seconds", families[0].GetName())
	require.Len(t, families[0].GetMetric(), 2)
}
