package cli

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/cointest"
)

// directHandler serves a client without a socket, so that a wait can run in virtual time.
type directHandler http.HandlerFunc

func (h directHandler) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r)
	return w.Result(), r.Context().Err()
}

func TestWaitRepeatsRequestsThatAProxyFails(t *testing.T) {
	for name, test := range map[string]struct {
		fails func(path string, request int) bool
		want  string
	}{
		"limited":    {fails: func(_ string, request int) bool { return request%5 != 0 }},
		"few routes": {fails: func(path string, _ int) bool { return !strings.HasPrefix(path, "/tx") }},
		"gone":       {fails: func(string, int) bool { return true }, want: "the node no longer answers: Too Many Requests (HTTP 429)"},
	} {
		synctest.Test(t, func(t *testing.T) {
			stages := []api.Stage{api.Unknown, api.Pending, api.Included}
			requests := 0
			n, err := api.NewClient("http://127.0.0.1:1")
			require.NoError(t, err)
			n.HTTP().Transport = directHandler(func(w http.ResponseWriter, r *http.Request) {
				requests++
				switch {
				case test.fails(r.URL.Path, requests):
					w.WriteHeader(http.StatusTooManyRequests)
				case strings.HasPrefix(r.URL.Path, "/tx/"):
					fmt.Fprintf(w, `{"stage":%q}`, stages[0])
					stages = stages[1:]
				default:
					fmt.Fprint(w, "{}")
				}
			})
			got, err := sendOptions{}.await(t.Context(), n, []byte{0}, t.Errorf)
			if test.want != "" {
				require.EqualError(t, err, test.want, name)
				return
			}
			require.NoError(t, err, name)
			require.Equal(t, api.Included, got.Stage, name)
		})
	}
}

func TestWaitTakesAProxys404ForNoAnswer(t *testing.T) {
	for name, test := range map[string]struct {
		outage time.Duration // of all routes
		lost   bool          // the node lacks the transaction, and the proxy replaces the body of its 404
		want   string
	}{
		"short outage": {outage: waitRetryMax / 2},
		"long outage":  {outage: time.Hour, want: "the node no longer answers: Not Found (HTTP 404)"},
		"error page":   {lost: true},
	} {
		for _, body := range []string{"", "404 page not found", `{"message":"no route"}`, `{"error":"Not Found"}`} {
			synctest.Test(t, func(t *testing.T) {
				end := env.Now(t.Context()).Add(test.outage)
				lost := test.lost
				n, err := api.NewClient("http://127.0.0.1:1")
				require.NoError(t, err)
				n.HTTP().Transport = directHandler(func(w http.ResponseWriter, r *http.Request) {
					if env.Now(r.Context()).Before(end) || lost && strings.HasPrefix(r.URL.Path, "/tx/") {
						http.Error(w, body, http.StatusNotFound)
						return
					}
					if r.Method == http.MethodPost {
						lost = false
					}
					fmt.Fprintf(w, `{"stage":%q}`, api.Included)
				})
				got, err := sendOptions{}.await(t.Context(), n, []byte{0}, t.Errorf)
				if test.want != "" {
					require.EqualError(t, err, test.want, name)
					return
				}
				require.NoError(t, err, name)
				require.Equal(t, api.Included, got.Stage, name)
			})
		}
	}
}

func TestCommandsDoNotCallATransactionUnknownAfterAProxys404(t *testing.T) {
	n, err := api.NewClient("http://127.0.0.1:1")
	require.NoError(t, err)
	n.HTTP().Transport = directHandler(http.NotFound)

	t.Run("light", func(t *testing.T) {
		_, err := lightCheck{node: n}.receipt(t.Context(), chain.Hash{1}.String())
		require.ErrorContains(t, err, "HTTP 404")
	})
	t.Run("repeated send", func(t *testing.T) {
		var printed strings.Builder
		p := &program{app: cointest.App(), stdout: &printed}
		require.NoError(t, p.follow(t.Context(), n, sendOptions{retried: true}, []byte{0}))
		require.Contains(t, printed.String(), string(api.Pending))
	})
}

// frozenUntil is a node whose requests time out before that moment, and which has included everything after it.
type frozenUntil time.Time

func (thaw frozenUntil) RoundTrip(r *http.Request) (*http.Response, error) {
	if env.Now(r.Context()).Before(time.Time(thaw)) {
		return nil, cmp.Or(env.Sleep(r.Context(), 15*time.Second), os.ErrDeadlineExceeded)
	}
	return directHandler(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, `{"stage":%q}`, api.Included) }).RoundTrip(r)
}

func TestWaitOutlastsAFrozenNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, err := api.NewClient("http://127.0.0.1:1")
		require.NoError(t, err)
		n.HTTP().Transport = frozenUntil(env.Now(t.Context()).Add(10 * time.Minute))
		_, err = sendOptions{timeout: 5 * time.Minute}.await(t.Context(), n, []byte{0}, t.Errorf)
		require.ErrorContains(t, err, "5m0s have passed")
		got, err := sendOptions{}.await(t.Context(), n, []byte{0}, t.Errorf)
		require.NoError(t, err)
		require.Equal(t, api.Included, got.Stage)
	})
}

// lostAnswers returns the ways in which a proxy fails after it has passed a request on.
func lostAnswers() []http.HandlerFunc {
	return []http.HandlerFunc{
		func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) },
		func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGatewayTimeout) },
		func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>") },
		func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		func(w http.ResponseWriter, _ *http.Request) { // a body that ends early
			w.Header().Set("Content-Length", "100")
			w.WriteHeader(http.StatusAccepted)
		},
	}
}

func TestLostAnswerIsNoPlainFailure(t *testing.T) {
	u := newPayingUser(t, cointest.App(), "100ms")
	paid := 0
	for _, lose := range lostAnswers() {
		var id chain.Hash
		losing := func() string {
			return u.proxy("/tx", func(w http.ResponseWriter, r *http.Request) {
				u.deliver(r)
				lose(w, r)
			})
		}
		sign := func() string {
			signed := strings.TrimSpace(u.ok("tx sign --home DIR/net --from alice --to bob --amount 5 --node PORT"))
			id = u.shown(signed).Hash
			return signed
		}
		sign()
		u.fails(payBob+losing(), fmt.Sprintf("the payment may have been made, since transaction %v may have reached", id))
		u.ok(payBob + "PORT")
		u.ok("tx submit --node " + losing() + " " + sign())
		paid += 2
		u.hasPaid(paid)

		signed := sign()
		u.fails("tx submit --node "+u.proxy("/tx", lose)+" "+signed, fmt.Sprintf("may have been made: check transaction %v", id))
	}
}

func TestSubmitTrustsAPendingCopyOnlyAfterALostAnswer(t *testing.T) {
	failing := func(status int) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				w.WriteHeader(status)
			}
			fmt.Fprint(w, `{"stage":"pending"}`)
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	require.Contains(t, mustRun(t, "tx", "submit", "00", "--node", failing(http.StatusGatewayTimeout)), " pending")
	mustFail(t, "submit it again", "tx", "submit", "00", "--node", failing(http.StatusServiceUnavailable))
}

func TestFailedOutputIsNoFailedPayment(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") }))
	defer server.Close()
	closed, err := os.Create(filepath.Join(t.TempDir(), "out"))
	require.NoError(t, err)
	require.NoError(t, closed.Close())
	err = Run(t.Context(), cointest.App(), []string{"tx", "submit", "00", "--node", server.URL}, closed, io.Discard)
	require.ErrorContains(t, err, "was accepted, so do not pay again")
}
