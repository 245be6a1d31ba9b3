package replica

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/fdlimit"
	"github.com/synodkit/synod/registry"
)

// eager is a listener to which somebody always connects.
type eager struct {
	net.Listener
	accepted int
	closed   int
}

func (e *eager) Accept() (net.Conn, error) {
	e.accepted++
	a, b := net.Pipe()
	return a, b.Close()
}

func (e *eager) Close() error { e.closed++; return nil }

// TestBounded: no more connections than places; one that is closed, even twice, gives back one place; closing ends who waits for one.
func TestBounded(t *testing.T) {
	under := &eager{}
	b := &Listener{Listener: under, free: make(chan struct{}, 2), closed: make(chan struct{})}
	first, err := b.Accept()
	require.NoError(t, err)
	_, err = b.Accept()
	require.NoError(t, err)
	require.NoError(t, first.Close())
	_ = first.Close()
	_, err = b.Accept()
	require.NoError(t, err)

	waiting := make(chan error)
	go func() { _, err := b.Accept(); waiting <- err }()
	require.NoError(t, b.Close())
	require.ErrorIs(t, <-waiting, net.ErrClosed)
	require.NoError(t, b.Close())
	require.Equal(t, 3, under.accepted)
}

func TestServersShareAQuarterOfTheDescriptors(t *testing.T) {
	require.Equal(t, []int{64, 12, connsMax}, []int{connsOf(256, 0), connsOf(256, 5), connsOf(1<<20, 50)})
	within(t, func(_ context.Context, s *registry.Scope) {
		l, err := ListenHTTP(s, "127.0.0.1:0", false, fdlimit.Max())
		require.NoError(t, err)
		require.Equal(t, 2, cap(l.free))
		l.Serve(s, http.NotFoundHandler())
		closed := 0
		for range 10 { // clients that would keep their connections
			res, err := http.ReadResponse(bufio.NewReader(speak(t, l.Addr().String(), "GET / HTTP/1.1\r\nHost: x\r\n\r\n")), nil)
			require.NoError(t, err)
			if res.Close {
				closed++
			}
		}
		require.GreaterOrEqual(t, closed, 9)
	})
}

func TestStreamsLeaveConnectionsForOtherRequests(t *testing.T) {
	const conns = 12
	h := newHome(t, 1, time.Hour)
	within(t, func(ctx context.Context, s *registry.Scope) {
		cfg := configOf(h, 0)
		cfg.Sharers = fdlimit.Max() / 4 / conns
		r, c := started(t, ctx, s, cfg)
		get := func(path string) int {
			res, err := http.ReadResponse(bufio.NewReader(speak(t, strings.TrimPrefix(r.URL(), "http://"), "GET "+path+" HTTP/1.1\r\nHost: x\r\n\r\n")), nil)
			require.NoError(t, err)
			return res.StatusCode
		}
		limit := cap(r.ports[0].free)
		for range limit / 2 {
			require.Equal(t, http.StatusOK, get("/events"))
		}
		require.Equal(t, http.StatusServiceUnavailable, get("/events"))
		require.Equal(t, http.StatusServiceUnavailable, get("/checkpoint"))
		for range limit { // none of these clients closes its connection
			require.Equal(t, http.StatusOK, get("/health"))
		}
		_, err := c.Status(ctx)
		require.NoError(t, err)
	})
}
