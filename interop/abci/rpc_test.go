package abci

import (
	"encoding/base64"
	"fmt"
	"io"
	"math"
	"net/http"
	"strings"
	"testing"

	v040 "github.com/cometbft/cometbft/abci/types"
	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/cometbft/cometbft/types"
	"github.com/gorilla/websocket"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/events"
	"github.com/synodkit/synod/store"
)

func taggedEvent(kind, key, value string) []comet.Event {
	return []comet.Event{{Type: kind, Attributes: []comet.EventAttribute{{Key: key, Value: value, Index: true}}}}
}

// eventApp emits tick.odd for each block, and word.first for each transaction.
func eventApp() *journal {
	return &journal{onFinalize: func(q *comet.FinalizeBlockRequest, r *comet.FinalizeBlockResponse) {
		r.Events = taggedEvent("tick", "odd", fmt.Sprint(q.Height%2))
		for i, tx := range q.Txs {
			first, _, _ := strings.Cut(string(tx), " ")
			r.TxResults[i].Events = taggedEvent("word", "first", first)
		}
	}}
}

// includeTogether puts "WORD 0" to "WORD count-1" into one block, and returns its height.
func (n *testNode) includeTogether(word string, count int) int64 {
	n.reach(1)
	ctx, txs := n.t.Context(), make([][]byte, count)
	for i := range txs {
		txs[i] = fmt.Appendf(nil, "%s %d", word, i)
	}
	_, _, err := n.pool.AddAll(ctx, txs, "")
	require.NoError(n.t, err)
	n.reach(n.height() + 2)
	found, err := n.rpc.Tx(ctx, hashOf(txs[0]), false)
	require.NoError(n.t, err)
	return found.Height
}

func (n *testNode) getRoute(path string) string {
	response, err := http.Get(n.rpc.Remote() + "/" + path)
	require.NoError(n.t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(n.t, err)
	return string(body)
}

func (n *testNode) countTxs(query string) int {
	n.t.Helper()
	found, err := n.rpc.TxSearch(n.t.Context(), query, false, nil, nil, "")
	require.NoError(n.t, err)
	return found.TotalCount
}

func TestBlocksAreWellFormedAndLinked(t *testing.T) {
	for _, first := range []int64{1, 1000} {
		c, ctx := newCluster(t, tendermint.Protocol(), 1), t.Context()
		c.editGenesis(`"initial_height":"1"`, fmt.Sprintf(`"initial_height":"%d"`, first))
		n := c.start(0, baseApp{})
		n.reach(first + 3)
		list, err := n.rpc.BlockchainInfo(ctx, 0, first+3)
		require.NoError(t, err)
		require.Len(t, list.BlockMetas, 4)
		var previous types.BlockID
		for height := first; height <= first+3; height++ {
			b, err := n.rpc.Block(ctx, &height)
			require.NoError(t, err)
			require.NoError(t, b.Block.ValidateBasic())
			require.True(t, b.BlockID.IsComplete())
			require.True(t, previous.Equals(b.Block.LastBlockID) && previous.Equals(b.Block.LastCommit.BlockID))
			require.Equal(t, b.BlockID, list.BlockMetas[first+3-height].BlockID)
			header, err := n.rpc.HeaderByHash(ctx, b.BlockID.Hash)
			require.NoError(t, err)
			require.Equal(t, &b.Block.Header, header.Header)
			previous = b.BlockID
			if height > first {
				before, err := n.blocks.StateAt(height - 1)
				require.NoError(t, err)
				require.NoError(t, before.Last.Comet().VerifyCommit("test", b.Block.LastBlockID, before.Height, b.Block.LastCommit))
			}
		}
		unknown, err := n.rpc.BlockByHash(ctx, hashOf(nil))
		require.NoError(t, err)
		require.Nil(t, unknown.Block)

		chunk, err := n.rpc.GenesisChunked(ctx, 0)
		require.NoError(t, err)
		raw, _ := base64.StdEncoding.DecodeString(chunk.Data)
		served, err := blocks.ParseGenesis(raw)
		require.NoError(t, err)
		require.Equal(t, n.genesis.Hash, served.Hash)
		n.stop()
	}
}

func TestAnswersSuitClientsOfBothVersions(t *testing.T) {
	n := newCluster(t, tendermint.Protocol(), 1).start(0, eventApp())
	height, key := n.include("power 0 11"), base64.StdEncoding.EncodeToString(update(0, 0).PubKeyBytes)
	n.submit("until 1000000")
	for path, want := range map[string]string{
		fmt.Sprint("block_results?height=", height):                          `"pub_key":{"Sum":{"type":"tendermint.crypto.PublicKey_Ed25519","value":{"ed25519":"` + key,
		fmt.Sprintf("tx?prove=true&hash=0x%X", hashOf([]byte("power 0 11"))): `"aunts":[]`,

		"consensus_params": `"abci":{"vote_extensions_enable_height":"0"}`, "genesis": `"chain_id":"test"`,
		"status": `"listen_addr":"node0","network":"test","version":"0.38.`, "net_info": `"n_peers":"0"`,
		`tx_search?query="a.b=1"`: `"txs":[]`, `block_search?query="a.b=1"`: `"blocks":[]`,
		"unconfirmed_txs":        base64.StdEncoding.EncodeToString([]byte("until 1000000")),
		"header?height=99999999": "must be less than or equal to the current blockchain height",
		"subscribe":              "needs a websocket", "genesis_chunked?chunk=1": "want 0 to 0", "blockchain?minHeight=-1": "minHeight is -1",
	} {
		require.Contains(t, n.getRoute(path), want)
	}
	require.Contains(t, n.getRoute(fmt.Sprint("v1/block_results?height=", height)), `"pub_key_bytes":"`+key+`","pub_key_type":"ed25519"`)
	results, err := n.rpc.BlockResults(t.Context(), &height)
	require.NoError(t, err)
	require.Equal(t, []v040.ValidatorUpdate{cometUpdate(0, 11)}, results.ValidatorUpdates)
}

func TestSearchPagesAndProofs(t *testing.T) {
	n, ctx := newCluster(t, tendermint.Protocol(), 1).start(0, eventApp()), t.Context()
	height := n.includeTogether("pay", 103)
	n.include("pay last")
	n.include("other")
	found, err := n.rpc.TxSearch(ctx, "word.first='pay'", true, nil, new(1000), "desc")
	require.NoError(t, err)
	require.Equal(t, 104, found.TotalCount)
	require.Len(t, found.Txs, 100)
	for i, want := range []string{"pay last", "pay 102", "pay 101"} {
		b, err := n.rpc.Header(ctx, &found.Txs[i].Height)
		require.NoError(t, err)
		require.NoError(t, found.Txs[i].Proof.Validate(b.Header.DataHash))
		require.EqualValues(t, want, found.Txs[i].Proof.Data)
	}
	single, err := n.rpc.Tx(ctx, hashOf([]byte("pay 7")), true) // the Cosmos SDK always asks for the proof
	require.NoError(t, err)
	header, err := n.rpc.Header(ctx, &single.Height)
	require.NoError(t, err)
	require.NoError(t, single.Proof.Validate(header.Header.DataHash))
	require.Equal(t, 1, n.countTxs(fmt.Sprintf("tx.hash='%X'", []byte(single.Hash))), "CosmJS polls this")
	byHash := fmt.Sprintf("tx.hash='%x'", hashOf([]byte("pay 7")))
	for query, want := range map[string]int{
		byHash: 1, byHash + " AND word.first='other'": 0, fmt.Sprintf("tx.hash='%x' AND %s", hashOf(nil), byHash): 0,
		fmt.Sprint("tx.height>", height): 2, "word.first CONTAINS 'the'": 1, "tick.odd EXISTS": 0,
	} {
		require.Equal(t, want, n.countTxs(query), query)
	}
	blocks, err := n.rpc.BlockSearch(ctx, "tick.odd>0 AND block.height<=4", new(2), new(1), "")
	require.NoError(t, err)
	require.Equal(t, 2, blocks.TotalCount)
	require.EqualValues(t, 1, blocks.Blocks[0].Block.Height)
	for _, number := range []int{math.MinInt, 0, 5, math.MaxInt} {
		require.ErrorContains(t, errorOf(n.rpc.TxSearch(ctx, "tx.height>0", false, &number, nil, "")), "page should be within [1, 4] range")
	}
	require.ErrorContains(t, errorOf(n.rpc.BlockSearch(ctx, "block.height>0", nil, nil, "up")), `order_by is "up"`)

}

func TestIndexRecoversAtAStart(t *testing.T) {
	c, ctx := newCluster(t, tendermint.Protocol(), 1), t.Context()
	n := c.start(0, eventApp())
	height, index := n.include("pay"), events.Index{Store: n.config.Store}
	n.reach(height + 2)
	replace := func(at int64, hashes ...[]byte) {
		require.NoError(t, index.Truncate(ctx, at-1))
		stale := &comet.FinalizeBlockResponse{TxResults: []*comet.ExecTxResult{{Events: taggedEvent("word", "first", "stale")}}}
		require.NoError(t, index.Add(ctx, at, stale, hashes...))
	}
	for name, damage := range map[string]func(){
		"intact": func() {},
		"a store without an index": func() {
			w := n.blocks.Writer()
			for e := range n.blocks.Scan([]byte("abci/index/"), []byte("abci/index0")) {
				w.Batch.Delete(e.Key)
			}
			require.NoError(t, w.Flush(ctx, store.Durable))
		},
		"another execution":       func() { replace(height) },
		"other events at the tip": func() { replace(n.height(), n.view.Load(ctx).ExecutionHash()) },
	} {
		n.stop()
		damage()
		n = c.startOn(0, n.config.App, n.config.Store)
		n.reach(height)
		require.Equal(t, 1, n.countTxs("word.first='pay'"), name)
		require.Zero(t, n.countTxs("word.first='stale'"), name)
	}
}

func TestIndexIsPrunedWithTheBlocks(t *testing.T) {
	c, ctx := newCluster(t, tendermint.Protocol(), 1), t.Context()
	c.base.Retain = 2
	app := eventApp()
	app.retainHeight = 6
	n := c.start(0, app)
	n.reach(12)
	found, err := n.rpc.BlockSearch(ctx, "block.height<10", nil, nil, "asc")
	require.NoError(t, err)
	require.Equal(t, 4, found.TotalCount)
	require.ErrorContains(t, errorOf(n.rpc.Block(ctx, new(int64(2)))), "lowest height is 6")
	n.reach(n.height() + 1)
	require.Zero(t, n.countTxs("word.first='pay'")) // it waits for the index
	pruned, err := events.NewSearch(events.Blocks, "block.height<5")
	require.NoError(t, err)
	_, left, err := events.Index{Store: n.config.Store}.Find(ctx, events.Request{Search: pruned, Size: 30, StepsMax: 1000})
	require.NoError(t, err)
	require.Zero(t, left)
}

func TestCORS(t *testing.T) {
	for _, origins := range [][]string{nil, {"https://*.example.com"}} {
		c := newCluster(t, tendermint.Protocol(), 1)
		c.base.CORSOrigins = origins
		n := c.start(0, &journal{})
		n.reach(0)
		for origin, allowed := range map[string]bool{"https://app.example.com": origins != nil, "https://example.org": false} {
			for _, method := range []string{http.MethodOptions, http.MethodPost} {
				request, _ := http.NewRequest(method, n.rpc.Remote(), nil)
				request.Header = http.Header{"Origin": {origin}, "Access-Control-Request-Method": {"POST"}, "Access-Control-Request-Headers": {"content-type"}}
				response, err := http.DefaultClient.Do(request)
				require.NoError(t, err)
				response.Body.Close()
				require.Equal(t, allowed, response.Header.Get("Access-Control-Allow-Origin") == origin)
			}
			conn, _, err := websocket.DefaultDialer.Dial(n.websocketURL(), http.Header{"Origin": {origin}})
			require.Equal(t, allowed, err == nil)
			if allowed {
				conn.Close()
			}
		}
	}
	require.NoError(t, checkOrigins([]string{"*", "*.example.com", "http://localhost:3000"}))
	for _, origin := range []string{"", "example.com", "https://example.com/", "https://*.*.com", " https://example.com"} {
		require.ErrorIs(t, checkOrigins([]string{origin}), ErrConfig, origin)
	}
}

func TestCallsMayOmitParams(t *testing.T) {
	n := newCluster(t, tendermint.Protocol(), 1).start(0, &journal{})
	n.reach(2)
	for body, want := range map[string]string{
		`{"id":7,"method":"block"}`:                              `^\{.*"id":7,"result":\{"block_id"`,
		`[{"id":1,"method":"health"},{"id":2,"method":"tx"}]`:    `^\[.*"id":1,"result".*"id":2,.*hash has 0 bytes`,
		`{"id":7,"method":"validators","Params":{"height":"1"}}`: `"block_height":"1"`,
		`{"id":7,"method":"block"`:                               `Parse error`,
	} {
		r, err := http.Post(n.rpc.Remote(), "application/json", strings.NewReader(body))
		require.NoError(t, err)
		answer, _ := io.ReadAll(r.Body)
		require.NoError(t, r.Body.Close())
		require.Regexp(t, want, string(answer))
	}
}
