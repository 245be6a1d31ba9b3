package dashboard

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
)

// pipeListener accepts the connections that it is sent.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	if c, ok := <-l; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) Close() error {
	close(l)
	return nil
}

func (pipeListener) Addr() net.Addr { return new(net.TCPAddr) }

func TestSendGivesUpWhileTheServerCanStillAnswer(t *testing.T) {
	for wait, want := range map[time.Duration]string{19900 * time.Millisecond: `"hash"`, time.Hour: "deadline"} {
		synctest.Test(t, func(t *testing.T) {
			d := &Dashboard{config: Config{
				Accounts: []Account{{Name: "alice"}},
				Nodes: func(context.Context) ([]Node, error) {
					return []Node{{URL: "http://node.invalid", State: Running}}, nil
				},
				Send: func(ctx context.Context, _ *api.Client, _ Order) (chain.Hash, error) {
					err := env.Sleep(ctx, wait) // as if another command held the key's lock
					_ = env.Sleep(env.WithoutCancel(ctx), time.Second)
					return chain.Hash{}, err
				},
			}}
			listener := make(pipeListener)
			server := api.NewServer(t.Context(), d.sendRoute().Handler)
			var serving sync.WaitGroup
			defer serving.Wait()
			defer server.Close()
			serving.Go(func() { _ = server.Serve(listener) })
			browser := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
				near, far := net.Pipe()
				listener <- far
				return near, nil
			}}}
			res, err := browser.Post("http://localhost/api/send", "application/json", strings.NewReader(`{"from": "alice"}`))
			require.NoError(t, err)
			defer res.Body.Close()
			answer, err := io.ReadAll(res.Body)
			require.NoError(t, err)
			require.Contains(t, string(answer), want)
		})
	}
}
