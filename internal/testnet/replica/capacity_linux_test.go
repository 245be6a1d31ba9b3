package replica

import (
	"bufio"
	"context"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/registry"
)

// The limit on descriptors is the whole process's, so this test must not be parallel.
func TestThousandIdleStreamsLeaveRoomForPayments(t *testing.T) {
	const files, streams = 16384, 1000
	var before syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &before))
	if before.Max < files {
		t.Skipf("the process may open %d files, want %d", before.Max, files)
	}
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: files, Max: before.Max}))
	defer func() { require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &before)) }()

	h := newHome(t, 1, 200*time.Millisecond)
	cfg := configOf(h, 0)
	cfg.PublicHTTP = "127.0.0.1:0"
	cfg.Consensus = "tendermint" // whose blocks are final at once
	cfg.History = true
	within(t, func(ctx context.Context, s *registry.Scope) {
		r, _ := started(t, ctx, s, cfg)
		await(t, ctx, r, func(s api.Status) bool { return s.Final > 0 })
		var clients []*bufio.Reader
		for range streams {
			const request = "GET /history?value=nobody HTTP/1.1\r\nHost: x\r\nAccept: text/event-stream\r\n\r\n"
			clients = append(clients, bufio.NewReader(speak(t, strings.TrimPrefix(r.PublicURL(), "http://"), request)))
		}
		for _, client := range clients {
			res, err := http.ReadResponse(client, nil)
			require.NoError(t, err)
			require.Equal(t, http.StatusOK, res.StatusCode)
		}
		require.Equal(t, streams, r.ports[1].usage.Streams())
		require.False(t, askAs(t, "x", r.PublicURL(), "/status").Close, "a wallet keeps its connection")

		wallet, err := api.NewClient(r.PublicURL())
		require.NoError(t, err)
		defer wallet.Close()
		_, err = wallet.Submit(ctx, pay(h, 0).Bytes())
		require.NoError(t, err)
		require.Equal(t, api.Included, settled(t, ctx, r, pay(h, 0)).Stage)
	})
}
