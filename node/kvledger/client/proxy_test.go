package client_test

import (
	"net/http"
	"net/http/httptest"
	"path"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/kvledger/client"
)

func TestProxyCannotChangeAQuery(t *testing.T) {
	s := serve(t, giftApp(), "tendermint", home.Tuning{})
	c := s.client(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		r.URL.Path = path.Clean(r.URL.Path)
		r.URL.RawPath = ""
		node.ServeHTTP(w, r)
	})
	s.pay(c, one("a/b"))
	s.pay(c, one("c//d"))
	for _, query := range []string{"received/a//b", "received/c//d"} { // the first is absent, and the second present
		_, _, err := c.Query(t.Context(), query)
		require.ErrorContains(t, err, "a proxy must pass paths on unchanged")
	}
	total, _, err := client.Get(t.Context(), c, received, "c//d")
	require.NoError(t, err)
	require.EqualValues(t, 1, total)
}

func TestProxyThatFailsAfterAPaymentLeavesItPending(t *testing.T) {
	s := serve(t, giftApp(), "tendermint", home.Tuning{})
	statuses := []int{http.StatusGatewayTimeout, http.StatusForbidden, http.StatusNotFound, http.StatusAccepted} // all without a body
	for _, status := range statuses {
		var posted, repaired atomic.Bool
		c := s.client(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
			if r.URL.Path == "/tx" && !posted.Swap(true) {
				node.ServeHTTP(httptest.NewRecorder(), r)
			}
			if posted.Load() && !repaired.Load() {
				w.WriteHeader(status)
				return
			}
			node.ServeHTTP(w, r)
		})
		c.RetryFor = time.Nanosecond
		_, err := client.Send(t.Context(), c, s.app, from(1), one("bob"))
		require.ErrorIs(t, err, client.ErrPending, status)
		repaired.Store(true)
		c.RetryFor = 0
		s.pay(c, one("bob"))
	}
	require.EqualValues(t, len(statuses), s.total("bob"))
}

func TestClientOutlastsAProxyThatHasLostItsRoute(t *testing.T) {
	s := serve(t, giftApp(), "tendermint", home.Tuning{})
	var unrouted atomic.Int32 // so many further requests
	c := s.client(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if unrouted.Add(-1) >= 0 {
			node = http.NotFoundHandler()
		} else if r.URL.Path == "/tx" && r.Header.Get("If-None-Match") != "" {
			unrouted.Store(6)
		}
		node.ServeHTTP(w, r)
	})
	s.pay(c, one("bob"))
	unrouted.Store(3)
	s.pay(c, one("bob"))
	require.EqualValues(t, 2, s.total("bob"))

	unrouted.Store(3)
	must(firstBlock(t.Context(), c, 1))
}

func TestWrongURLFailsAtOnce(t *testing.T) {
	var requests atomic.Int32
	c := (&site{T: t}).client(func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		requests.Add(1)
		http.NotFound(w, r)
	})
	_, err := client.Send(t.Context(), c, giftApp(), from(1), one("bob"))
	require.ErrorContains(t, err, "HTTP 404")
	_, err = firstBlock(t.Context(), c, 1)
	require.ErrorContains(t, err, "HTTP 404")
	require.EqualValues(t, 2, requests.Load())
}
