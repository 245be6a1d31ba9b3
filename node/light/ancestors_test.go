package light_test

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/node/light/lighthttp"
)

const roundTrip = 40 * time.Millisecond

// farNode serves a history over HTTP, a round trip away.
type farNode struct {
	*history
	trust   light.Trust // of a client that begins at the newest block
	openMax int         // requests, beyond which it refuses; 0 is no limit

	mu                   sync.Mutex
	open, most, requests int
}

// newFarNode has so many blocks after the first.
func newFarNode(t *testing.T, blocks int) *farNode {
	h := newHistory(t)
	last := chain.BlockNo(1 + blocks)
	for height := newest + 1; height <= last; height++ {
		fields := chain.Fields{Slot: chain.Slot(10 * height), BlockNo: height, Prev: h.blocks[height-1].Block.Header.Hash()}
		h.blocks[height] = h.certify(1, fields, nil)
	}
	return &farNode{history: h, trust: light.Trust{Changes: 1, After: last - 1, Validators: only(1)}}
}

// count notes that a request begins or ends, and returns how many are open.
func (n *farNode) count(change int) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.open += change
	n.most = max(n.most, n.open)
	n.requests += max(change, 0)
	return n.open
}

func (n *farNode) RoundTrip(r *http.Request) (*http.Response, error) {
	open := n.count(1)
	defer n.count(-1)
	if err := env.Sleep(r.Context(), roundTrip); err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	if n.openMax > 0 && open > n.openMax {
		w.WriteHeader(http.StatusTooManyRequests)
	} else {
		lighthttp.Handler(n.history).ServeHTTP(w, r)
	}
	return w.Result(), nil
}

func (n *farNode) source() lighthttp.Source {
	return lighthttp.Source{URL: "http://node.example", Client: &http.Client{Transport: n}}
}

// verifyFirst verifies block 1, and returns how many round trips that has taken.
func (n *farNode) verifyFirst(t *testing.T, source light.Source) int {
	began := time.Now()
	got, err := n.client(light.Config{Source: source, Trust: &n.trust}).Verify(t.Context(), 1)
	require.NoError(t, err)
	require.Equal(t, n.blocks[1].Block.Bytes(), got.Block.Bytes())
	t.Logf("%d requests, up to %d at a time, in %v", n.requests, n.most, time.Since(began))
	return int(time.Since(began) / roundTrip)
}

func TestRoundTripsToAnOldBlock(t *testing.T) {
	blocks := long.N(1000, 10_000)
	t.Run("overlapping", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			n := newFarNode(t, blocks)
			require.LessOrEqual(t, n.verifyFirst(t, n.source()), 2+blocks/16)
			require.Equal(t, 1+blocks, n.requests)
			require.Equal(t, 16, n.most)
		})
	})
	t.Run("through a wrapper, which may be unsafe for that", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			n := newFarNode(t, blocks)
			n.verifyFirst(t, struct{ lighthttp.Source }{n.source()})
			require.Equal(t, 1, n.most)
		})
	})
}

func TestOldBlockFromANodeThatRefusesOverlappingRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFarNode(t, 100)
		n.openMax = 4
		n.verifyFirst(t, n.source())
		require.Greater(t, n.most, n.openMax)
	})
}

func TestOverlappingAnswersMustLink(t *testing.T) {
	for _, height := range []chain.BlockNo{1, 20, 40} {
		synctest.Test(t, func(t *testing.T) {
			n := newFarNode(t, 40)
			client := n.client(light.Config{Source: n.source(), Trust: &n.trust})
			fields := n.fields(height)
			fields.Slot++
			n.blocks[height] = n.certify(1, fields, nil)
			_, err := client.Verify(t.Context(), 1)
			require.ErrorIs(t, err, light.ErrForged, "block %d", height)

			delete(n.blocks, height)
			_, err = client.Verify(t.Context(), 1)
			require.ErrorIs(t, err, light.ErrNotFound, "block %d", height)
		})
	}
}
