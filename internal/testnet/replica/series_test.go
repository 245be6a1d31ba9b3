package replica

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/registry"
)

func TestSeriesOfEveryLayer(t *testing.T) {
	h := newHome(t, 2, 50*time.Millisecond)
	within(t, func(ctx context.Context, s *registry.Scope) {
		cfg := configOf(h, 0)
		cfg.Dir = t.TempDir()
		r, _ := started(t, ctx, s, cfg)
		started(t, ctx, s, configOf(h, 1), r)
		await(t, ctx, r, func(s api.Status) bool { return s.Peers == 1 && s.Height > 1 })
		text := fetch(t, r.URL()+"/metrics")
		for _, name := range []string{
			"go_goroutines", "process_start_time_seconds", "libp2p_swarm_connections_opened_total",
			"synod_pebble_written_bytes_total", "synod_height", "synod_own_weight", "synod_build_info",
		} {
			require.Regexp(t, `\n`+name+`(\{.*\})? [1-9]`, text)
		}
		require.Contains(t, text, "\nsynod_log_dropped_lines_total 0\n")
		problems, err := promlint.New(strings.NewReader(text)).Lint()
		require.NoError(t, err)
		for _, p := range problems {
			require.NotContains(t, p.Metric, "synod_", p.Text)
		}
	})
}
