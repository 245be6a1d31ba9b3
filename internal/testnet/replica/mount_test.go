package replica

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// mounting is a program whose attachment has only routes.
type mounting struct {
	mounts, waiting stm.Var[int]
}

func add(ctx context.Context, v *stm.Var[int], more int) {
	stm.Commit(ctx, func(tx *stm.Tx) { v.Set(tx, v.Get(tx)+more) })
}

func awaitCount(t *testing.T, ctx context.Context, v *stm.Var[int], want int) {
	require.NoError(t, stm.Await(ctx, func(tx *stm.Tx) bool { return v.Get(tx) == want }))
}

func (m *mounting) app(t *testing.T) *app.App {
	a, err := app.New(core.Spec().Attach("own", m.start))
	require.NoError(t, err)
	return a
}

func (m *mounting) routes(on spec.Attached[coin.State, coin.Transfer]) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /sign", func(w http.ResponseWriter, r *http.Request) {
		content, _ := io.ReadAll(r.Body)
		signature, _ := sign.Domain{Kind: "app/test", Genesis: on.Genesis.Hash()}.SignContext(r.Context(), on.Key, content)
		_, _ = w.Write(signature)
	})
	mux.HandleFunc("GET /wait", func(_ http.ResponseWriter, r *http.Request) {
		add(r.Context(), &m.waiting, 1)
		defer add(r.Context(), &m.waiting, -1)
		<-r.Context().Done()
	})
	mux.HandleFunc("GET /panic", func(http.ResponseWriter, *http.Request) { panic("planted") })
	return mux
}

func request(t *testing.T, method, url, body string) (status int, answer []byte) {
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	require.NoError(t, err)
	req.Close = true
	res, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	defer res.Body.Close()
	answer, err = io.ReadAll(res.Body)
	require.NoError(t, err)
	return res.StatusCode, answer
}

func TestAProgramsOwnRoutes(t *testing.T) {
	t.Parallel()
	h, m := newHome(t, 1, time.Second), new(mounting)
	within(t, func(ctx context.Context, s *registry.Scope) {
		cfg := configOf(h, 0)
		cfg.App, cfg.PublicHTTP = m.app(t), "127.0.0.1:0"
		r, _ := started(t, ctx, s, cfg)
		awaitCount(t, ctx, &m.mounts, 1)
		signs := func(url string) {
			status, signature := request(t, http.MethodPut, url+"/app/own/sign", "text")
			for status == http.StatusServiceUnavailable { // the routes are mounted a moment after the start has returned
				status, signature = request(t, http.MethodPut, url+"/app/own/sign", "text")
			}
			require.NoError(t, sign.Domain{Kind: "app/test", Genesis: h.Genesis.Hash()}.Verify(h.Nodes[0].Leader.Public(), []byte("text"), signature))
		}
		signs(r.URL())
		signs(r.PublicURL())

		for range 64 {
			speak(t, strings.TrimPrefix(r.PublicURL(), "http://"), "GET /app/own/wait HTTP/1.1\r\nHost: localhost\r\n\r\n")
		}
		awaitCount(t, ctx, &m.waiting, 64)
		status, _ := request(t, http.MethodPut, r.PublicURL()+"/app/own/sign", "")
		require.Equal(t, http.StatusServiceUnavailable, status)
		fetch(t, r.PublicURL()+"/status")
		signs(r.URL())

		speak(t, strings.TrimPrefix(r.URL(), "http://"), "GET /app/own/panic HTTP/1.1\r\nHost: localhost\r\n\r\n")
		failed := await(t, ctx, r, func(s api.Status) bool { return s.Attachment.Failure != "" })
		require.Contains(t, failed.Attachment.Panic, "planted")
		require.NotContains(t, fetch(t, r.PublicURL()+"/status"), "planted")
		awaitCount(t, ctx, &m.mounts, 2)
		require.Zero(t, m.waiting.Load(ctx), "no request outlasts its scope")
		signs(r.PublicURL())
	})
}
