package replica

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

func TestDefaultCapacityFitsTheDescriptors(t *testing.T) {
	for _, servers := range []int{1, 2, 6, 100} {
		for files := 1; files < 1<<21; files += 1 + files/10 {
			c, err := capacityOf(0, files, servers)
			require.NoError(t, err)
			share := shareOf(files, servers)
			require.LessOrEqual(t, c.streams+c.others, share)
			require.GreaterOrEqual(t, c.others, min(connsMax, share/2))
			require.GreaterOrEqual(t, c.subscribers, min(subscribersMin, share/2))
			if c.subscribers > subscribersMin {
				require.Equal(t, api.StreamsMax(c.subscribers), c.streams, "the spare places have connections")
			}
		}
	}
	c, err := capacityOf(0, 16384, 2)
	require.NoError(t, err)
	require.Equal(t, api.DefaultSubscribers, c.subscribers)
}

func TestMetricsShowStreamsRefusalsAndLag(t *testing.T) {
	cfg := configOf(newHome(t, 1, 50*time.Millisecond), 0)
	cfg.PublicHTTP = "127.0.0.1:0"
	cfg.Consensus = "tendermint" // whose blocks are final at once
	cfg.History = true
	cfg.Subscribers = 1
	within(t, func(ctx context.Context, s *registry.Scope) {
		r, _ := started(t, ctx, s, cfg)
		for _, url := range []string{r.URL(), r.PublicURL()} {
			require.Equal(t, http.StatusOK, askAs(t, "x", url, "/events").StatusCode)
			require.Equal(t, http.StatusServiceUnavailable, askAs(t, "x", url, "/events").StatusCode)
		}
		require.NoError(t, stm.Await(ctx, func(tx *stm.Tx) bool {
			n := r.Node(tx)
			return n.Status(tx).Final > 0 && n.History.Lag(tx) == 0
		}))
		lines := strings.Split(fetch(t, r.URL()+"/metrics"), "\n")
		require.Contains(t, lines, "synod_http_streams 2")
		require.Contains(t, lines, `synod_http_refused_total{kind="stream"} 2`)
		require.Contains(t, lines, `synod_http_refused_total{kind="view"} 0`)
		require.Contains(t, lines, "# TYPE synod_history_lag_blocks gauge")
	})
}
