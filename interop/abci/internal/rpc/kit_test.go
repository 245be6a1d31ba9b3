package rpc

import (
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	rpcclient "github.com/cometbft/cometbft/rpc/client/http"
	jsonrpc "github.com/cometbft/cometbft/rpc/jsonrpc/types"
	"github.com/gorilla/websocket"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/store"
)

const patience = time.Minute

// testChain is a server whose blocks the test writes itself.
type testChain struct {
	*Server
	t      *testing.T
	client *rpcclient.HTTP
}

func newTestChain(t *testing.T) *testChain {
	g, err := blocks.ParseGenesis([]byte(`{"genesis_time":"2020-01-01T00:00:00Z","chain_id":"test"}`))
	require.NoError(t, err)
	key := sign.KeyFromSeed([32]byte{1}).Public()
	first, err := g.After(&pb.InitChainResponse{Validators: []pb.ValidatorUpdate{{PubKeyType: "ed25519", PubKeyBytes: key[:], Power: 1}}})
	require.NoError(t, err)
	c := &testChain{t: t, Server: New(Config{
		Limits:  Limits{RequestBytesMax: 1 << 20, BatchMax: 1, WebsocketsMax: 1, SubscriptionsMax: 5},
		Genesis: &g, Blocks: blockstore.Store{Store: store.NewMemory()}, View: blockstore.NewView(),
		Started: func(context.Context) bool { return true },
	})}
	c.publish(c.Blocks.Writer(), first)
	site := httptest.NewServer(c.Handler(nil))
	var running sync.WaitGroup
	running.Go(func() { assert.NoError(t, c.RunWebsockets(t.Context())) })
	t.Cleanup(running.Wait)
	t.Cleanup(site.Close)
	c.client, err = rpcclient.New(site.URL, "/websocket")
	require.NoError(t, err)
	return c
}

func (c *testChain) publish(w *blockstore.Writer, s blocks.State) {
	w.PutState(c.t.Context(), s)
	require.NoError(c.t, w.Flush(c.t.Context(), store.Durable))
	c.View.Publish(c.t.Context(), s)
}

// commit adds a block with one transaction, and returns the state after it.
func (c *testChain) commit(tx string) blocks.State {
	ctx := c.t.Context()
	s := c.View.Load(ctx)
	s.Decision++
	payload := blocks.Encode(blocks.Block{Height: s.Height + 1, Time: s.Time + 1, Previous: s.Hash, Txs: [][]byte{[]byte(tx)}})
	b, err := blocks.DecodeBlock(payload)
	require.NoError(c.t, err)
	response := pb.FinalizeBlockResponse{TxResults: []*pb.ExecTxResult{{}}}
	next, err := s.AfterBlock(b, &response)
	require.NoError(c.t, err)
	w := c.Blocks.Writer()
	w.Put(ctx, blockstore.KeyOf(blockstore.PayloadKeys, s.Decision), payload)
	w.PutResults(ctx, b, response, func(err error) { c.t.Error(err) })
	c.publish(w, next)
	return next
}

type testSocket struct {
	*websocket.Conn
	t *testing.T
}

// subscribed returns a new connection with one acknowledged subscription.
func (c *testChain) subscribed(query string) testSocket {
	conn, _, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(c.client.Remote(), "http")+"/websocket", nil)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { conn.Close() })
	s := testSocket{conn, c.t}
	require.Equal(c.t, "{}", s.subscribe(query))
	return s
}

// subscribe sends a request, and returns the next message.
func (s testSocket) subscribe(query string) string {
	require.NoError(s.t, s.WriteMessage(websocket.TextMessage, fmt.Appendf(nil, `{"id":1,"method":"subscribe","params":[%q]}`, query)))
	return s.next()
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

func errorOf[T any](_ T, err error) error { return err }
