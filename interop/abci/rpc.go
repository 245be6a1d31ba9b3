package abci

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	cometbytes "github.com/cometbft/cometbft/libs/bytes"
	"github.com/cometbft/cometbft/libs/log"
	results "github.com/cometbft/cometbft/rpc/core/types"
	"github.com/cometbft/cometbft/rpc/jsonrpc/server"
	jsonrpc "github.com/cometbft/cometbft/rpc/jsonrpc/types"
	"github.com/cometbft/cometbft/types"
	"github.com/gorilla/websocket"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/store"
)

const (
	commitWait      = 10 * time.Second
	requestBytesMax = 2 * txBytesMax // in base64

	websocketRoutes   = `websocket subscribe unsubscribe unsubscribe_all`
	unsupportedRoutes = `dump_consensus_state consensus_state dial_seeds dial_peers unsafe_flush_mempool`
)

var (
	errStarting = errors.New("abci: the node is starting")
	errStopping = errors.New("abci: the node is stopping")
)

// Handler serves CometBFT's RPC to clients of v0.38 and v1.0, as JSON-RPC, as GET requests and over
// websockets, without authentication. The reference is docs/abci-rpc.md.
// It answers with status 503 until the application has caught up with the store. It also serves
// /ready, /conditions and /metrics, from the start.
func (n *Node) Handler() http.Handler {
	routes, mux, limits := n.routes(), http.NewServeMux(), server.DefaultConfig()
	for name := range strings.FieldsSeq(unsupportedRoutes) {
		routes[name] = failingRoute(fmt.Errorf("%w: route %s", ErrUnsupported, name))
	}
	server.RegisterRPCFuncs(mux, routes, log.NewNopLogger())
	limits.MaxBodyBytes = int64(n.config.RPC.RequestBytesMax)
	limits.MaxRequestBatchSize = n.config.RPC.BatchMax
	calls := server.PreChecksHandler(server.RecoverAndLogHandler(withParams(mux), log.NewNopLogger()), limits)
	operator := n.operatorRoutes()
	return withCORS(n.config.CORSOrigins, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case operator[r.URL.Path] != nil:
			operator[r.URL.Path](w, r)
		case n.replica.Load(r.Context()) == nil:
			refuse(w, http.StatusServiceUnavailable, errStarting)
		case strings.TrimPrefix(r.URL.Path, "/v1") == "/websocket" && websocket.IsWebSocketUpgrade(r):
			rpc{n}.serveWebsocket(w, r, calls)
		default:
			ctx, sent := n.answers.begin(r.Context())
			defer sent()
			calls.ServeHTTP(w, r.WithContext(ctx))
		}
	}))
}

func refuse(w http.ResponseWriter, status int, cause error) {
	_ = server.WriteRPCResponseHTTPError(w, status, jsonrpc.RPCServerError(jsonrpc.JSONRPCIntID(-1), cause)) // the client has left
}

func failingRoute(cause error) *server.RPCFunc {
	return server.NewRPCFunc(func(*jsonrpc.Context) (*struct{}, error) { return nil, cause }, "")
}

// rpc has the functions of the routes.
type rpc struct{ *Node }

func (n *Node) routes() map[string]*server.RPCFunc {
	r, genesis := rpc{n}, genesisRoutes(sync.OnceValues(n.genesis.show))
	routes := map[string]*server.RPCFunc{
		"health":              server.NewRPCFunc(r.health, ""),
		"status":              server.NewRPCFunc(r.status, ""),
		"abci_info":           server.NewRPCFunc(r.info, ""),
		"abci_query":          n.answers.large(r.query, "path,data,height,prove"),
		"check_tx":            server.NewRPCFunc(r.checkTx, "tx"),
		"broadcast_tx_async":  server.NewRPCFunc(r.broadcast, "tx"),
		"broadcast_tx_sync":   server.NewRPCFunc(r.broadcast, "tx"),
		"broadcast_tx_commit": server.NewRPCFunc(r.broadcastAndWait, "tx"),
		"broadcast_evidence":  server.NewRPCFunc(r.broadcastEvidence, "evidence"),
		"num_unconfirmed_txs": server.NewRPCFunc(r.unconfirmed, ""),
		"tx":                  n.answers.stored(r.tx, "hash,prove"),
		"block":               n.answers.stored(r.block, "height"),
		"commit":              n.answers.large(r.signedHeader, "height"),
		"block_results":       n.answers.stored(r.blockResults, "height"),
		"validators":          n.answers.stored(r.validators, "height,page,per_page"),
		"consensus_params":    n.answers.large(r.params, "height"),
		"unconfirmed_txs":     n.answers.stored(r.unconfirmedTxs, "limit"),
		"tx_search":           n.answers.large(r.txSearch, "query,prove,page,per_page,order_by"),
		"block_search":        n.answers.large(r.blockSearch, "query,page,per_page,order_by"),
		"block_by_hash":       n.answers.stored(r.blockByHash, "hash"),
		"header":              n.answers.stored(r.header, "height"),
		"header_by_hash":      n.answers.stored(r.headerByHash, "hash"),
		"blockchain":          n.answers.stored(r.blockchain, "minHeight,maxHeight"),
		"net_info":            server.NewRPCFunc(r.netInfo, ""),
		"genesis":             n.answers.stored(genesis.whole, ""),
		"genesis_chunked":     n.answers.stored(genesis.chunk, "chunk"),
	}
	for name := range strings.FieldsSeq(websocketRoutes) {
		routes[name] = failingRoute(fmt.Errorf("route %s needs a websocket connection to /websocket", name))
	}
	return routes
}

func (r rpc) health(*jsonrpc.Context) (*results.ResultHealth, error) {
	return &results.ResultHealth{}, nil
}

func (r rpc) info(*jsonrpc.Context) (*results.ResultABCIInfo, error) {
	info, err := r.app.Info()
	if err != nil {
		return nil, err
	}
	return &results.ResultABCIInfo{Response: *info}, nil
}

func (r rpc) query(_ *jsonrpc.Context, path string, data cometbytes.HexBytes, height int64, prove bool) (*results.ResultABCIQuery, error) {
	answer, err := r.app.Query(&pb.QueryRequest{Path: path, Data: data, Height: height, Prove: prove})
	if err != nil {
		return nil, err
	}
	return &results.ResultABCIQuery{Response: *answer}, nil
}

func (r rpc) checkTx(c *jsonrpc.Context, tx types.Tx) (result *results.ResultCheckTx, err error) {
	err = r.pool.inTurnOf(c.Context(), "", func(context.Context) error {
		verdicts, err := r.app.CheckTx(pb.CHECK_TX_TYPE_CHECK, tx)
		if err == nil {
			result = &results.ResultCheckTx{CheckTxResponse: verdicts[0]}
		}
		return err
	})
	return result, err
}

func (r rpc) broadcast(c *jsonrpc.Context, tx types.Tx) (*results.ResultBroadcastTx, error) {
	v, _, err := r.pool.add(c.Context(), tx, "")
	return &results.ResultBroadcastTx{Code: v.Code, Data: v.Data, Log: v.Log, Codespace: v.Codespace, Hash: tx.Hash()}, err
}

func (r rpc) broadcastAndWait(c *jsonrpc.Context, raw types.Tx) (*results.ResultBroadcastTxCommit, error) {
	ctx, cancel := env.WithTimeout(c.Context(), r.config.RPC.BroadcastWait)
	defer cancel()
	verdict, checkedAt, err := r.pool.add(ctx, raw, "")
	result := &results.ResultBroadcastTxCommit{CheckTx: verdict, Hash: raw.Hash()}
	if err != nil || verdict.IsErr() {
		return result, err
	}
	for seen := checkedAt; ; {
		height, err := r.heightAbove(ctx, seen)
		if err != nil {
			return nil, fmt.Errorf("timed out waiting for tx %X to be included in a block (limit is %v): %w", raw.Hash(), r.config.RPC.BroadcastWait, err)
		}
		at, executed, err := r.resultOf(sha256.Sum256(raw), height)
		if err == nil && at.Height > checkedAt {
			result.TxResult, result.Height = executed, at.Height
			return result, nil
		}
		for ; seen < height && at.Height > 0 && at.Height <= checkedAt; seen++ { // the index keeps an earlier success
			if executed, err := r.blocks.resultIn(seen+1, raw); !errors.Is(err, store.ErrNotFound) {
				result.TxResult, result.Height = executed, seen+1
				return result, err
			}
		}
		if err != nil && !errors.Is(err, store.ErrNotFound) {
			return nil, err
		}
		seen = height
	}
}

func (r rpc) unconfirmed(c *jsonrpc.Context) (*results.ResultUnconfirmedTxs, error) {
	return countPooled(r.pool.entries.Load(c.Context())), nil
}

func countPooled(entries []pooledTx) *results.ResultUnconfirmedTxs {
	result := &results.ResultUnconfirmedTxs{Count: len(entries), Total: len(entries)}
	for _, e := range entries {
		result.TotalBytes += int64(len(e.raw))
	}
	return result
}

func (r rpc) unconfirmedTxs(c *jsonrpc.Context, limit *int) (*results.ResultUnconfirmedTxs, error) {
	entries := r.pool.entries.Load(c.Context())
	result := countPooled(entries)
	result.Count = min(len(entries), pageOf(nil, limit).size)
	result.Txs = types.ToTxs(rawTxs(entries[:result.Count]))
	return result, nil
}
