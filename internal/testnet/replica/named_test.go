package replica

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
)

// start is a named attachment with the routes of m, and one that shows an option.
func (m *mounting) start(ctx context.Context, s *registry.Scope, on spec.Attached[coin.State, coin.Transfer]) ([]mesh.Session, error) {
	on.Routes.Handle("/", m.routes(on))
	on.Routes.HandleFunc("GET /word", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, on.Options["word"]) })
	add(ctx, &m.mounts, 1)
	return nil, nil
}

func TestEachNamedAttachmentHasItsOwnRoutesAndPlaces(t *testing.T) {
	t.Parallel()
	h, slow, quick := newHome(t, 1, time.Second), new(mounting), new(mounting)
	word := spec.Field{Name: "word", Kind: spec.Text, Default: "usual"}
	program, err := app.New(core.Spec().Attach("slow", slow.start, word).Attach("quick", quick.start, word))
	require.NoError(t, err)
	within(t, func(ctx context.Context, s *registry.Scope) {
		cfg := configOf(h, 0)
		cfg.App, cfg.Attachments = program, home.AttachmentOptions{"quick.word": "secret"}
		r, _ := started(t, ctx, s, cfg)
		wordOf := func(name string) string {
			for ctx.Err() == nil { // the routes are mounted a moment after the start has returned
				if status, answer := request(t, http.MethodGet, r.URL()+"/app/"+name+"/word", ""); status != http.StatusServiceUnavailable {
					return string(answer)
				}
			}
			return ""
		}
		require.Equal(t, "usual", wordOf("slow"))
		require.Equal(t, "secret", wordOf("quick"))
		status, _ := request(t, http.MethodGet, r.URL()+"/app/word", "")
		require.Equal(t, http.StatusNotFound, status)
		settings := fetch(t, r.URL()+"/settings")
		require.Contains(t, settings, program.Address(home.AttachmentKey(h.Nodes[0].Host, "quick").Public()))
		require.NotContains(t, settings, "secret")

		address := strings.TrimPrefix(r.URL(), "http://")
		for range 64 {
			speak(t, address, "GET /app/slow/wait HTTP/1.1\r\nHost: localhost\r\n\r\n")
		}
		awaitCount(t, ctx, &slow.waiting, 64)
		status, _ = request(t, http.MethodGet, r.URL()+"/app/slow/word", "")
		require.Equal(t, http.StatusServiceUnavailable, status)
		require.Equal(t, "secret", fetch(t, r.URL()+"/app/quick/word"))

		speak(t, address, "GET /app/quick/panic HTTP/1.1\r\nHost: localhost\r\n\r\n")
		failed := await(t, ctx, r, func(s api.Status) bool { return s.Attachment.Failure != "" })
		require.Contains(t, failed.Attachment.Failure, "the attachment quick")
		awaitCount(t, ctx, &quick.mounts, 2)
		require.Equal(t, "secret", wordOf("quick"))
		require.Equal(t, 64, slow.waiting.Load(ctx), "the other attachment has gone on")
	})
}
