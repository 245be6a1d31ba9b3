package cli

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/rpc/jsonrpc/client"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
)

// proxied sends each request under a Host, as a proxy or a web page does.
type proxied struct{ host string }

func (p proxied) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Host = p.host
	return (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
}

func TestRPCOnLoopbackRefusesAForeignHost(t *testing.T) {
	for allowed, listed := range map[string][]string{"localhost:26657": nil, "rpc.example:443": {"rpc.example"}} {
		var log bytes.Buffer
		o := startOptions{log: slog.New(slog.NewTextHandler(&log, nil))}
		o.RPC, o.server.hosts = "127.0.0.1:0", listed
		require.ErrorIs(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
			url, err := o.serveRPC(s, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
			require.NoError(t, err)
			status := func(host, path string) int {
				response, err := (&http.Client{Transport: proxied{host}}).Get(url + path)
				require.NoError(t, err)
				require.NoError(t, response.Body.Close())
				return response.StatusCode
			}
			for _, path := range []string{"/", "/block", "/v1/status", "/websocket", "/conditions"} {
				require.Equal(t, http.StatusForbidden, status("page.example", path), path)
				require.Equal(t, http.StatusOK, status(allowed, path), path)
			}
			for _, path := range []string{"/health", "/ready", "/metrics"} {
				require.Equal(t, http.StatusOK, status("page.example", path), path)
			}

			comet, err := client.NewWithHTTPClient(url, &http.Client{Transport: proxied{"page.example"}})
			require.NoError(t, err)
			_, err = comet.Call(ctx, "status", nil, new(struct{}))
			require.ErrorContains(t, err, "--http-host")
			return http.ErrServerClosed // ends the scope
		}), http.ErrServerClosed)
		require.Equal(t, 1, strings.Count(log.String(), "--http-host"))
	}
}

func TestPublicRPCAnswersToEveryName(t *testing.T) {
	var plain, secured, shared startOptions
	secured.server.certFile = "cert"
	shared.config.CORSOrigins = []string{"*"}
	require.True(t, plain.rpcIsPrivate(net.IPv6loopback))
	for _, c := range []struct {
		options startOptions
		address net.IP
	}{{plain, net.IPv4zero}, {plain, net.IPv4(192, 0, 2, 1)}, {secured, net.IPv6loopback}, {shared, net.IPv6loopback}} {
		require.False(t, c.options.rpcIsPrivate(c.address))
		c.options.server.hosts = []string{"rpc.example"}
		require.True(t, c.options.rpcIsPrivate(c.address), "--http-host is never ignored")
	}
}
