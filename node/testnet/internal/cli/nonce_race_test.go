package cli

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
)

const (
	spentRefusal       = `{"error": "nonce 0 is spent, the next is 1"}`
	prunedRefusal      = `{"error": "nonce 0 is spent, the next is 1", "searched_from": 1000000}`
	underpricedRefusal = `{"error": "mempool: replacement is underpriced"}`
)

// balancer returns a URL at which no lookup finds a transaction. The node answers whatever matches no route.
func (u payingUser) balancer(routes map[string]http.HandlerFunc) string {
	mux := http.NewServeMux()
	mux.Handle("/", u.node)
	mux.HandleFunc("GET /tx/", http.NotFound)
	for pattern, handler := range routes {
		mux.Handle(pattern, handler)
	}
	server := httptest.NewServer(mux)
	u.Cleanup(server.Close)
	return server.URL
}

// refuseFirstTx gives the node each transaction, but answers some copies of the first with a refusal.
func (u payingUser) refuseFirstTx(copies int, refusal string) http.HandlerFunc {
	var mu sync.Mutex
	var first string
	return func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		raw, err := io.ReadAll(r.Body)
		assert.NoError(u, err)
		r.Body = io.NopCloser(strings.NewReader(string(raw)))
		if first == "" {
			first = string(raw)
		}
		if first != string(raw) || copies == 0 {
			u.node.ServeHTTP(w, r)
			return
		}
		copies--
		u.deliver(r)
		http.Error(w, refusal, http.StatusBadRequest)
	}
}

func TestSendOutlastsAPendingRivalThatLoses(t *testing.T) {
	u := newSaltingUser(t)
	u.ok(payBob + u.balancer(map[string]http.HandlerFunc{"POST /tx": u.refuseFirstTx(4, underpricedRefusal)}))
	u.hasPaid(1)
}

func TestSendTakesNoPrunedNodesRefusalAsProof(t *testing.T) {
	u := newSaltingUser(t)
	u.fails(payBob+u.balancer(map[string]http.HandlerFunc{"POST /tx": u.refuseFirstTx(4, prunedRefusal)}), "may have reached")
	u.hasPaid(1)
	u.ok(payBob + "PORT")
	u.hasPaid(1)
}

func TestSendOutlastsARivalOnALosingBranch(t *testing.T) {
	u := newSaltingUser(t)
	u.ok(payBob + u.balancer(map[string]http.HandlerFunc{
		"POST /tx": u.refuseFirstTx(4, spentRefusal),
		"GET /status": func(w http.ResponseWriter, r *http.Request) {
			answer := httptest.NewRecorder()
			u.node.ServeHTTP(answer, r)
			var status api.Status
			assert.NoError(u, json.NewDecoder(answer.Body).Decode(&status))
			status.Height++
			status.Final = 0
			assert.NoError(u, json.NewEncoder(w).Encode(status))
		},
	}))
	u.hasPaid(1)
}

func TestRepeatedSendTakesNoRivalOnALosingBranchAsProof(t *testing.T) {
	u := newSaltingUser(t)
	u.payUnnoticed(http.StatusBadGateway)
	rivals := make(chan chain.Hash, 1)
	u.ok(payBob + u.laggingNode(func(w http.ResponseWriter, r *http.Request) {
		raw, err := io.ReadAll(r.Body)
		assert.NoError(u, err)
		rivals <- chain.HashOf(raw)
		assert.NoError(u, json.NewEncoder(w).Encode(api.Receipt{Hash: chain.HashOf(raw)}))
	}) + " --amount 6")
	var once sync.Once
	rolledBack := func(w http.ResponseWriter, _ *http.Request) {
		stage := api.Refused
		once.Do(func() { stage = api.Included })
		assert.NoError(u, json.NewEncoder(w).Encode(api.Tx{Stage: stage}))
	}
	u.fails(payBob+u.balancer(map[string]http.HandlerFunc{"GET /tx/" + (<-rivals).String(): rolledBack}), "nothing was sent")
	u.hasPaid(1)
}

func TestSendYieldsItsNonceToAPendingRivalThatWins(t *testing.T) {
	u := newPayingUser(t, paymentLedger(t, 1), "500ms")
	rival := strings.TrimSpace(u.ok(signOffline + "--to bob --amount 5"))
	u.ok(payBob + u.proxy("/tx", func(w http.ResponseWriter, r *http.Request) {
		_, err := u.run(u.Context(), "tx submit --node PORT "+rival)
		assert.NoError(u, err)
		u.node.ServeHTTP(w, r)
	}))
	u.hasPaid(2)
}

func TestWalletsWithOneKeyEachPayOnce(t *testing.T) {
	const wallets = 6
	u := newSaltingUser(t)
	var group sync.WaitGroup
	start := make(chan struct{})
	for range wallets {
		dir := t.TempDir()
		require.NoError(t, os.CopyFS(filepath.Join(dir, "accounts"), os.DirFS(filepath.Join(u.dir, "net", "accounts"))))
		require.NoError(t, os.Chmod(filepath.Join(dir, "accounts", "alice.key"), 0o600))
		require.NoError(t, os.Symlink(filepath.Join(u.dir, "net", "genesis.cbor"), filepath.Join(dir, "genesis.cbor")))
		group.Go(func() {
			<-start
			_, err := u.run(u.Context(), payBob+"PORT --home "+dir)
			assert.NoError(u, err)
		})
	}
	close(start)
	group.Wait()
	u.hasPaid(wallets)
}
