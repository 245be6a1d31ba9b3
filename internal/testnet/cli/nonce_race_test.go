package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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

// slowRelay stands for two nodes. The last transaction that near has taken reaches far while that
// answers its second question about an account.
type slowRelay struct {
	payingUser
	near, far string
	taken     atomic.Pointer[[]byte]
	onTaken   atomic.Pointer[context.CancelFunc]
}

func newSlowRelay(t *testing.T) *slowRelay {
	s := &slowRelay{payingUser: newSaltingUser(t)}
	var status api.Status
	require.NoError(t, json.Unmarshal([]byte(s.ok("status --json --node PORT")), &status))
	status.PeerID = "near"
	s.near = s.balancer(map[string]http.HandlerFunc{
		"GET /status": func(w http.ResponseWriter, _ *http.Request) { assert.NoError(t, json.NewEncoder(w).Encode(status)) },
		"POST /tx":    s.take,
	})
	var asked atomic.Int32
	far := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/account/") && asked.Add(1) == 2 {
			_, err := s.run(t.Context(), fmt.Sprintf("tx submit --node PORT %x", *s.taken.Load()))
			assert.NoError(t, err)
		}
		s.node.ServeHTTP(w, r)
	}))
	t.Cleanup(far.Close)
	s.far = far.URL
	return s
}

func (s *slowRelay) take(w http.ResponseWriter, r *http.Request) {
	raw, err := io.ReadAll(r.Body)
	assert.NoError(s, err)
	s.taken.Store(&raw)
	if cancel := s.onTaken.Load(); cancel != nil {
		(*cancel)()
	}
	assert.NoError(s, json.NewEncoder(w).Encode(api.Receipt{Hash: chain.HashOf(raw)}))
}

// beginNamed ends a named payment once the near node has it.
func (s *slowRelay) beginNamed() {
	ctx, cancel := context.WithCancel(s.Context())
	defer cancel()
	s.onTaken.Store(&cancel)
	_, err := s.run(ctx, payBob+s.near+" --payment-id a")
	require.ErrorContains(s, err, "repeat the command")
}

func TestNamedAndUnnamedPaymentsAtTwoNodesTakeTurns(t *testing.T) {
	t.Parallel()
	t.Run("unnamed first", func(t *testing.T) {
		s := newSlowRelay(t)
		s.ok(payBob + s.near)
		s.ok(payBob + s.far + " --payment-id a")
		s.hasPaid(2)
	})
	t.Run("named first", func(t *testing.T) {
		s := newSlowRelay(t)
		s.beginNamed()
		s.ok(payBob + s.far)
		s.hasPaid(2)
	})
	t.Run("named is lost and repeated", func(t *testing.T) {
		s := newSlowRelay(t)
		s.beginNamed()
		s.ok(payBob + s.near)
		s.ok(payBob + s.far + " --payment-id a")
		s.hasPaid(2)
	})
}
