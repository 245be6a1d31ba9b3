package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
)

// scripted answers requests without a socket, so that tests can run in virtual time.
type scripted func(*http.Request) (status int, body io.Reader)

func (s scripted) RoundTrip(r *http.Request) (*http.Response, error) {
	status, body := s(r)
	return &http.Response{StatusCode: status, Body: io.NopCloser(body), Request: r}, nil
}

func (s scripted) client(t *testing.T) *Client {
	c, err := NewClient("http://127.0.0.1:1")
	require.NoError(t, err)
	c.HTTP().Transport = s
	return c
}

// slowBody pauses before each byte of a text, and fails once its request has ended.
type slowBody struct {
	request *http.Request
	pause   time.Duration
	text    io.Reader
}

func (b slowBody) Read(p []byte) (int, error) {
	if err := env.Sleep(b.request.Context(), b.pause); err != nil {
		return 0, context.Canceled
	}
	return b.text.Read(p[:1])
}

func heldBack(r *http.Request) io.Reader { return slowBody{r, time.Hour, strings.NewReader("")} }

func TestOnlySilenceEndsAnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unfinished := scripted(func(r *http.Request) (int, io.Reader) {
			return http.StatusAccepted, io.MultiReader(strings.NewReader("{"), heldBack(r))
		})
		_, err := unfinished.client(t).SubmitNew(t.Context(), []byte("ok"))
		require.ErrorIs(t, err, errUnfinished)
		require.True(t, MayHaveArrived(err))

		slow := func(pause time.Duration) *Client {
			return scripted(func(r *http.Request) (int, io.Reader) {
				return http.StatusOK, slowBody{r, pause, strings.NewReader(`{"height":4}`)}
			}).client(t)
		}
		s, err := slow(silenceMax - time.Second).Status(t.Context())
		require.NoError(t, err)
		require.EqualValues(t, 4, s.Height)

		checkpoint, err := slow(2 * silenceMax).Checkpoint(t.Context())
		require.NoError(t, err)
		defer checkpoint.Close()
		_, err = io.ReadAll(checkpoint)
		require.NoError(t, err, "a download may pause")
	})
}

func TestMayHaveArrived(t *testing.T) {
	for status, want := range map[int]bool{204: true, 302: false, 400: false, 408: true, 429: false, 502: true, 503: true, 504: true} {
		require.Equal(t, want, MayHaveArrived(&StatusError{Status: status}), status)
	}
	require.True(t, MayHaveArrived(&net.OpError{Op: "read"}))
	require.False(t, MayHaveArrived(&net.OpError{Op: "dial"}))
	require.False(t, MayHaveArrived(nil))
}

func TestLoginIsSentButNeverShown(t *testing.T) {
	server := httptest.NewServer(http.StripPrefix("/chain", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "me@home" || password != "open/sesame" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		fmt.Fprint(w, "data: <html>\n")
	})))
	defer server.Close()
	c, err := NewClient(strings.Replace(server.URL, "//", "//me@home:open%2Fsesame@", 1) + "/chain/")
	require.NoError(t, err)
	defer c.Close()
	require.Equal(t, server.URL+"/chain", c.URL())
	res, err := c.HTTP().Get(c.URL() + "/light")
	require.NoError(t, err)
	require.NoError(t, res.Body.Close())
	require.Equal(t, http.StatusOK, res.StatusCode)

	fails := func(c *Client) {
		_, status := c.Status(t.Context())
		_, submit := c.SubmitNew(t.Context(), nil)
		_, lookup := c.Tx(t.Context(), chain.Hash{})
		errs := append(c.SubmitBatch(t.Context(), [][]byte{nil}), status, submit, lookup)
		for _, err := range c.Events(t.Context()) {
			errs = append(errs, err)
		}
		for _, err := range errs {
			require.ErrorContains(t, err, "http://***@")
			require.NotContains(t, err.Error(), "sesame")
		}
	}
	fails(c)
	server.Close()
	fails(c)
	misread, err := NewClient(server.URL + "/sesame@node") // the user 127.0.0.1, whose password begins with digits
	require.NoError(t, err)
	fails(misread)
}

func TestRefusedURLShowsNoPassword(t *testing.T) {
	for _, url := range []string{"http://me:open/sesame@node", "http://me:sesame#@node", "ftp://me:sesame@node", "http://me:sesame@node:70000"} {
		_, err := NewClient(url)
		require.ErrorContains(t, err, "://***@node")
		require.NotContains(t, err.Error(), "sesame")
	}
}

func TestWatchOutlastsItsStream(t *testing.T) {
	for name, stream := range map[string]scripted{
		"refused":  func(*http.Request) (int, io.Reader) { return http.StatusForbidden, strings.NewReader("") },
		"cut":      func(*http.Request) (int, io.Reader) { return http.StatusOK, strings.NewReader("data: {}\n\ndata: {") },
		"buffered": func(r *http.Request) (int, io.Reader) { return http.StatusOK, heldBack(r) },
		"buffered after its first event": func(r *http.Request) (int, io.Reader) {
			return http.StatusOK, io.MultiReader(strings.NewReader("data: {}\n\n"), heldBack(r))
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			polls := 0
			c := scripted(func(r *http.Request) (int, io.Reader) {
				if r.URL.Path == "/events" {
					return stream(r)
				}
				polls++
				if polls == 3 {
					return http.StatusBadGateway, strings.NewReader("")
				}
				return http.StatusOK, strings.NewReader(fmt.Sprintf(`{"height":%d}`, polls))
			}).client(t)
			var height uint64
			var end error
			for s, err := range c.Watch(ctx) {
				height = max(height, s.Height)
				end = errors.Join(end, err)
			}
			require.EqualValues(t, 2, height, name)
			require.EqualError(t, end, "Bad Gateway (HTTP 502)", name)
		})
	}
}

func TestWatchKeepsAnIdleStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		requests := 0
		c := scripted(func(r *http.Request) (int, io.Reader) {
			requests++
			heartbeats := slowBody{r, heartbeat, strings.NewReader(strings.Repeat("\n", 20))}
			return http.StatusOK, io.MultiReader(heartbeats, strings.NewReader("data: {}\n\n"))
		}).client(t)
		for _, err := range c.Watch(t.Context()) {
			require.NoError(t, err)
			break
		}
		require.Equal(t, 1, requests)
	})
}

func TestEventsAskProxiesNotToBuffer(t *testing.T) {
	c, _, _ := serve(t, newFake())
	res, err := c.HTTP().Get(c.URL() + "/events")
	require.NoError(t, err)
	defer res.Body.Close()
	require.Equal(t, "no", res.Header.Get("X-Accel-Buffering"))
}
