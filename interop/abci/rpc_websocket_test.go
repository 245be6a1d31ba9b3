package abci

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	v040 "github.com/cometbft/cometbft/abci/types"
	cometjson "github.com/cometbft/cometbft/libs/json"
	results "github.com/cometbft/cometbft/rpc/core/types"
	jsonrpc "github.com/cometbft/cometbft/rpc/jsonrpc/types"
	"github.com/cometbft/cometbft/types"
	"github.com/gorilla/websocket"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/tendermint"
)

type testSocket struct {
	*websocket.Conn
	t testing.TB
}

func (n *testNode) websocketURL() string {
	return "ws" + strings.TrimPrefix(n.rpc.Remote(), "http") + "/websocket"
}

// subscribe returns a new connection on which the queries are acknowledged.
func (n *testNode) subscribe(queries ...string) testSocket {
	n.reach(0)
	conn, _, err := websocket.DefaultDialer.Dial(n.websocketURL(), nil)
	require.NoError(n.t, err)
	n.t.Cleanup(func() { conn.Close() })
	s := testSocket{conn, n.t}
	for _, query := range queries {
		require.Equal(n.t, "{}", s.call("subscribe", query))
	}
	return s
}

func (s testSocket) next() string {
	var response jsonrpc.RPCResponse
	require.NoError(s.t, s.SetReadDeadline(time.Now().Add(patience)))
	require.NoError(s.t, s.ReadJSON(&response))
	if response.Error != nil {
		return response.Error.Error()
	}
	return string(response.Result)
}

func (s testSocket) exchange(message string) string {
	require.NoError(s.t, s.WriteMessage(websocket.TextMessage, []byte(message)))
	return s.next()
}

func (s testSocket) call(method, query string) string {
	return s.exchange(fmt.Sprintf(`{"jsonrpc":"2.0","id":1,"method":%q,"params":{"query":%q}}`, method, query))
}

func (s testSocket) event() types.TMEventData {
	var e results.ResultEvent
	require.NoError(s.t, cometjson.Unmarshal([]byte(s.next()), &e))
	return e.Data
}

func TestSubscribersMissNothingOfALargeBlock(t *testing.T) {
	n := newCluster(t, tendermint.Protocol(), 1).start(0, eventApp())
	txs, blocks := n.subscribe("tm.event='Tx' AND word.first='pay'"), n.subscribe("tm.event='NewBlock'")
	headers, summaries := n.subscribe("tm.event='NewBlockHeader'"), n.subscribe("tm.event='NewBlockEvents' AND tick.odd=1")
	updates, changed := n.subscribe("tm.event='ValidatorSetUpdates'"), n.include("power 0 11")
	height := n.includeTogether("pay", 1000)
	for i := range 1000 {
		tx := txs.event().(types.EventDataTx)
		require.Equal(t, fmt.Sprint(height, i, "pay ", i), fmt.Sprint(tx.Height, tx.Index, string(tx.Tx)))
	}
	b := blocks.event().(types.EventDataNewBlock)
	for want := b.Block.Height + 1; want <= changed; want++ {
		b = blocks.event().(types.EventDataNewBlock)
		require.Equal(t, want, b.Block.Height)
	}
	require.Equal(t, []v040.ValidatorUpdate{cometUpdate(0, 11)}, b.ResultFinalizeBlock.ValidatorUpdates)
	require.NoError(t, headers.event().(types.EventDataNewBlockHeader).Header.ValidateBasic())
	require.Equal(t, summaries.event().(types.EventDataNewBlockEvents).Height+2, summaries.event().(types.EventDataNewBlockEvents).Height)
	require.EqualValues(t, 11, updates.event().(types.EventDataValidatorSetUpdates).ValidatorUpdates[0].VotingPower)
}

func TestSubscriptionByHashCoversTheTimeSinceConnecting(t *testing.T) {
	n := newCluster(t, tendermint.Protocol(), 1).start(0, eventApp())
	s, height := n.subscribe(), n.include("pay")
	require.Equal(t, "{}", s.call("subscribe", fmt.Sprintf("tx.hash='%x'", hashOf([]byte("pay")))))
	require.Equal(t, height, s.event().(types.EventDataTx).Height)
}

func TestWebsocketRequestsAndLimits(t *testing.T) {
	n := newCluster(t, tendermint.Protocol(), 1).start(0, eventApp())
	s := n.subscribe("a.b=1", "a.b=2", "a.b=3", "a.b=4", "word.first='old'")
	for _, step := range [][3]string{
		{"subscribe", "a.b = 1", "already subscribed"}, {"subscribe", "a.b=5", "per_client 5 reached"},
		{"unsubscribe", "a.b = 1", "{}"}, {"unsubscribe", "a.b=1", "not found"}, {"subscribe", "a.b=1", "{}"},
		{"unsubscribe_all", "", "{}"}, {"subscribe", "a.b=", "failed to parse"}, {"subscribe", "tm.event='Vote'", "not supported"},
		{"status", "", "latest_block_height"}, {"tx_search", "a.b=1", `"total_count":"0"`}, {"other", "", "Method not found"},
	} {
		require.Contains(t, s.call(step[0], step[1]), step[2], step)
	}
	require.Contains(t, s.exchange("{"), "Parse error")
	require.Contains(t, s.exchange(`{"id":1,"method":"subscribe"}`), "params are")
	require.Equal(t, "{}", s.exchange(`{"id":"a","method":"subscribe","params":["word.first='new'"]}`))
	n.include("old")
	n.include("new")
	require.EqualValues(t, "new", s.event().(types.EventDataTx).Tx)

	for range websocketsMax - 1 {
		n.subscribe()
	}
	_, response, err := websocket.DefaultDialer.Dial(n.websocketURL(), nil)
	require.Error(t, err)
	require.Equal(t, http.StatusServiceUnavailable, response.StatusCode)
	n.stop()
	_, _, err = s.ReadMessage()
	require.True(t, err != nil && !os.IsTimeout(err), "a stopped node must close its connections: %v", err)
}
