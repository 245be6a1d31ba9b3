package rpc

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cometbft/cometbft/libs/log"
	results "github.com/cometbft/cometbft/rpc/core/types"
	"github.com/cometbft/cometbft/rpc/jsonrpc/server"
	jsonrpc "github.com/cometbft/cometbft/rpc/jsonrpc/types"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/trust"
	"github.com/synodkit/synod/interop/abci/internal/events"
	"github.com/synodkit/synod/interop/abci/internal/txpool"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

func TestUnsentAnswersAreBounded(t *testing.T) {
	c, ctx := newTestChain(t), t.Context()
	height := c.commit(strings.Repeat("x", smallAnswerBytes)).Height
	stalled, sent := c.answers.begin(ctx)
	require.NoError(t, c.answers.charge(stalled, unsentBytesMax))
	require.ErrorContains(t, errorOf(c.client.Block(ctx, &height)), "answers wait for their clients")
	require.NoError(t, errorOf(c.client.Header(ctx, &height)))
	sent()
	answer := httptest.NewRecorder()
	c.Handler(nil).ServeHTTP(answer, httptest.NewRequest("GET", "/block", nil))
	require.Greater(t, answer.Body.Len(), smallAnswerBytes)
	require.Zero(t, c.answers.unsent)
}

func TestLargeEventWaitsForRoom(t *testing.T) {
	c := newTestChain(t)
	s := c.subscribed("tm.event='Tx'")
	require.NoError(t, c.answers.events.Acquire(t.Context(), eventBytesMax))
	c.commit("small")
	require.Contains(t, s.next(), "tendermint/event/Tx")
	c.commit(strings.Repeat("x", smallAnswerBytes))
	time.Sleep(100 * time.Millisecond) // for an event that does not wait
	require.Equal(t, "{}", s.subscribe("tm.event='ValidatorSetUpdates'"), "the event comes later")
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
		c.answers.events.Release(tx, eventBytesMax)
		return nil
	}))
	require.Greater(t, len(s.next()), smallAnswerBytes)
}

func TestPageOfTransactionsIsBounded(t *testing.T) {
	c := newTestChain(t)
	large := events.Item{Height: c.commit("large " + strings.Repeat("x", pageBytesMax/pageSizeMax/2)).Height}
	require.ErrorContains(t, errorOf(c.showTxs(slices.Repeat([]events.Item{large}, pageSizeMax), true)), "lower per_page")
}

func TestRoutesQueueAsClients(t *testing.T) {
	c := newTestChain(t)
	var senders []p2p.PeerID
	c.Pool = txpool.New(txpool.Config{ClassOf: func(_ context.Context, from p2p.PeerID) trust.Class {
		senders = append(senders, from)
		return trust.Public
	}})
	require.NoError(t, c.Pool.InTurnOf(t.Context(), "peer", func(context.Context) error {
		for _, route := range []string{"check_tx", "broadcast_tx_sync"} {
			soon, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			answer := httptest.NewRecorder()
			c.Handler(nil).ServeHTTP(answer, httptest.NewRequestWithContext(soon, "GET", "/"+route+"?tx=0x02", nil))
			cancel()
			require.Contains(t, answer.Body.String(), "deadline exceeded", route)
		}
		return nil
	}))
	require.Equal(t, []p2p.PeerID{"peer", "", ""}, senders)
}

// The block ends only once the route has refused its height.
func TestRequestWaitsForTheBlockInExecution(t *testing.T) {
	c, call := newTestChain(t), new(jsonrpc.Context)
	c.commit("first")
	c.View.SetExecuting(t.Context(), 2)
	require.ErrorAs(t, errorOf(c.validators(call, new(int64(3)), nil, nil)), new(*executingError))
	require.ErrorAs(t, errorOf(c.blockResults(call, new(int64(2)))), new(*executingError))
	require.NotErrorAs(t, errorOf(c.header(call, new(int64(3)))), new(*executingError))

	finish := sync.OnceFunc(func() { c.commit("second") })
	route := c.answers.stored(func(call *jsonrpc.Context, height *int64) (*results.ResultHeader, error) {
		defer finish()
		return c.header(call, height)
	}, "height")
	mux := http.NewServeMux()
	server.RegisterRPCFuncs(mux, map[string]*server.RPCFunc{"header": route}, log.NewNopLogger())
	answer := httptest.NewRecorder()
	mux.ServeHTTP(answer, httptest.NewRequest("GET", "/header?height=2", nil))
	require.Contains(t, answer.Body.String(), `"chain_id":"test","height":"2"`)
}

func TestStalledSubscriberIsDisconnectedAndDelaysNoBlock(t *testing.T) {
	c := newTestChain(t)
	c.websockets.writeWait = 200 * time.Millisecond
	c.subscribed("tm.event='NewBlock'")
	for range 100 { // more than the socket buffers
		c.commit(strings.Repeat("x", 256<<10))
	}
	ctx, cancel := context.WithTimeout(t.Context(), silenceMax-10*time.Second)
	defer cancel()
	require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(c.websockets.open.Get(tx) == 0)
		return nil
	}))
}

func TestSubscriberBehindPruningIsTold(t *testing.T) {
	c, ctx := newTestChain(t), t.Context()
	c.websockets.newest.mutex.Lock() // holds up all subscriptions
	s := c.subscribed("tm.event='NewBlock'")
	first, second := c.commit("pruned"), c.commit("kept")
	c.commit("last")
	c.View.SetPrunedBelow(ctx, second.Height)
	require.NoError(t, c.Blocks.DeleteBlock(ctx, first, second))
	c.websockets.newest.mutex.Unlock()
	require.Regexp(t, "subscription was canceled.*lowest height is 3", s.next())
	_, _, err := s.ReadMessage()
	require.True(t, err != nil && !os.IsTimeout(err), err)
}
