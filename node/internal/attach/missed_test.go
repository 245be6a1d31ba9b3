package attach_test

import (
	"context"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/topic"
	"github.com/synodkit/synod/trace/promsink"
)

// The node warns only of the first report in a minute, but must count them all.
func TestMissedMessagesBecomeAMetric(t *testing.T) {
	misses := func(ctx context.Context, c p2p.Conn) error {
		c.Failed(ctx, &topic.MissedError{Messages: 7})
		c.Failed(ctx, context.DeadlineExceeded)
		c.Failed(ctx, &topic.MissedError{Messages: 5})
		return idle(ctx, c)
	}
	reporter := session(0, misses, idle)
	metrics := prometheus.NewRegistry()
	simulate(t, always(returning(reporter)), func(c *cluster) {
		c.Start(0, 1)
		c.Sleep(10 * time.Second)
		stats := nodetest.Query(c, c.Node(0).Stats)
		promsink.Poll(metrics, func() (node.Stats, error) { return stats, nil })
	})
	families, err := metrics.Gather()
	require.NoError(t, err)
	counts := map[string]float64{}
	for _, family := range families {
		if family.GetName() == "attached_missed_messages_total" {
			for _, series := range family.GetMetric() {
				counts[series.GetLabel()[0].GetValue()] = series.GetCounter().GetValue()
			}
		}
	}
	require.Equal(t, map[string]float64{reporter.Protocol.ID(): 12}, counts)
}
