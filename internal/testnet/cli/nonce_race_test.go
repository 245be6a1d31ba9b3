package cli

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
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

// One node runs the payment. Another refuses its copy for a pending rival, which then loses.
func TestSendTakesNoSpentNonceAsProof(t *testing.T) {
	u := newSaltingUser(t)
	u.fails(payBob+u.balancer(map[string]http.HandlerFunc{"POST /tx": func(w http.ResponseWriter, r *http.Request) {
		u.deliver(r)
		http.Error(w, `{"error": "nonce 0 is spent, the next is 1"}`, http.StatusBadRequest)
	}}), "with tx show before you pay again")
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
