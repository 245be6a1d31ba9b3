package payment

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
)

// grown adds blocks to a chain, ten to a second from a Unix time on.
func grown(blocks []api.Block, count int, from int64) []api.Block {
	blocks = slices.Clone(blocks)
	for i := range count {
		b := api.Block{Height: uint64(len(blocks) + 1), Time: time.Unix(from, int64(i)*1e8)}
		b.Hash = chain.HashOf([]byte(b.Time.String()))
		if len(blocks) > 0 {
			b.Prev = blocks[len(blocks)-1].Hash
		}
		blocks = append(blocks, b)
	}
	return blocks
}

// mockNode answers /status and /chain as a node that has these blocks.
func mockNode(blocks []api.Block, final uint64) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		from, _ := strconv.ParseUint(r.FormValue("from"), 10, 64)
		page := slices.DeleteFunc(slices.Clone(blocks), func(b api.Block) bool { return b.Height < from })
		limit, _ := strconv.Atoi(r.FormValue("limit"))
		page = page[:min(limit, len(page))]
		_ = json.NewEncoder(w).Encode(api.Blocks{Final: final, Blocks: page})
	}
}

// inTurns is a load balancer.
func inTurns(nodes ...http.HandlerFunc) http.HandlerFunc {
	requests := 0
	return func(w http.ResponseWriter, r *http.Request) {
		nodes[requests%len(nodes)](w, r)
		requests++
	}
}

// byRoute gives /status to one node, and /chain to another.
func byRoute(status, blocks http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/status" {
			status(w, r)
			return
		}
		blocks(w, r)
	}
}

// directHandler serves a client without a socket, so that a wait can run in virtual time.
type directHandler http.HandlerFunc

func (h directHandler) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r)
	return w.Result(), r.Context().Err()
}

// followFor returns the first result of a follower within five minutes of virtual time, and the time that has passed.
func followFor(t *testing.T, node http.HandlerFunc, last api.Block, retryFor time.Duration) (passed time.Duration, err error) {
	synctest.Test(t, func(t *testing.T) {
		c, invalid := api.NewClient("http://127.0.0.1:1")
		require.NoError(t, invalid)
		c.HTTP().Transport = directHandler(node)
		ctx, cancel := env.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		start := env.Now(ctx)
		_, err = NewFollower(c, last, retryFor).Next(ctx)
		passed = env.Since(ctx, start)
	})
	return passed, err
}

func TestFollowerTellsAnotherChainFromANodeThatLags(t *testing.T) {
	old := grown(nil, 51, 1000)
	restored := grown(old[:20], 3, 2000)
	quiet := mockNode(old[:50], 50)
	ahead := mockNode(old, 51)
	lagging := mockNode(old[:23], 23)
	stray := mockNode(grown(nil, 30, 2000), 30)
	waits := context.DeadlineExceeded
	last := old[49]
	last.Time = last.Time.Truncate(time.Second) // as in client.Block
	for name, test := range map[string]struct {
		node http.HandlerFunc
		want error
	}{
		"restored":                         {mockNode(restored, 23), ErrGap},
		"restored, behind a failing proxy": {inTurns(mockNode(restored, 23), mockNode(restored, 23), http.NotFound), ErrGap},
		"restored, without a new block":    {mockNode(old[:20], 20), waits},
		"restored, without a final block":  {byRoute(lagging, mockNode(restored, 20)), waits},
		"relaunched":                       {stray, ErrGap},
		"quiet":                            {quiet, waits},
		"quiet, beside many stray nodes":   {inTurns(stray, stray, stray, stray, quiet), waits},
		"lagging":                          {lagging, waits},
		"lagging within a second":          {mockNode(old[:49], 49), waits},
		"lagging, beside a stray node":     {inTurns(lagging, stray), waits},
		"lagging, beside a node at 0":      {byRoute(lagging, mockNode(nil, 0)), waits},
		"lagging, beside a failing proxy":  {byRoute(lagging, http.NotFound), waits},
		"lagging, beside a pruned node":    {byRoute(lagging, mockNode(grown(old, 10, 2000)[55:], 61)), waits},
		"lagging, beside nodes that go on": {inTurns(lagging, ahead, ahead, lagging), nil},
		"stray, beside nodes that go on":   {inTurns(stray, stray, ahead, ahead), nil},
		"going on, behind a failing proxy": {inTurns(http.NotFound, http.NotFound, ahead, ahead), nil},
	} {
		passed, err := followFor(t, test.node, last, 0)
		require.ErrorIs(t, err, test.want, name)
		if test.want == ErrGap {
			require.InDelta(t, retryDefault+2*pauseMax, passed, float64(2*pauseMax), name)
		}
	}
}

func TestFollowerWithoutATimeWaitsAtALaggingNode(t *testing.T) {
	lagging := mockNode(grown(nil, 23, 1000), 23)
	for _, none := range []time.Time{{}, time.Unix(0, 0)} {
		_, err := followFor(t, lagging, api.Block{Height: 50, Time: none}, 0)
		require.ErrorIs(t, err, context.DeadlineExceeded)
	}
}

func TestLongRetryDoesNotDelayTheGapAtTheNextBlock(t *testing.T) {
	old := grown(nil, 50, 1000)
	restored := grown(old[:20], 40, 2000)
	final := uint64(22)
	growing := func(w http.ResponseWriter, r *http.Request) {
		final = min(final+1, 60)
		mockNode(restored, final)(w, r)
	}
	_, err := followFor(t, growing, old[49], 24*time.Hour)
	require.ErrorContains(t, err, "block 51 follows")
}

func TestOneAnswerAfterAnOutageIsNoGap(t *testing.T) {
	old := grown(nil, 51, 1000)
	var start time.Time
	_, err := followFor(t, func(w http.ResponseWriter, r *http.Request) {
		if start.IsZero() {
			start = env.Now(r.Context())
		}
		switch passed := env.Now(r.Context()).Sub(start); {
		case passed < retryDefault-2*pauseMax:
			w.WriteHeader(http.StatusBadGateway)
		case passed < retryDefault+5*pauseMax:
			mockNode(grown(nil, 3, 2000), 3)(w, r)
		default:
			mockNode(old, 51)(w, r)
		}
	}, old[49], 0)
	require.NoError(t, err)
}
