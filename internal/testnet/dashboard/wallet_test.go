package dashboard

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
)

func TestWalletServesOnlyItsOwnPageAndNetwork(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.URL) }))
	defer node.Close()
	seed := [32]byte{1}
	config := Config{
		Control: new(killer), Secret: testSecret, Public: true, Genesis: chain.Hash{7},
		Accounts: []Account{{Name: "alice"}, {Name: "locked"}},
		Keys:     map[string]sign.PrivateKey{"alice": sign.KeyFromSeed(seed)},
		Nodes: func(context.Context) ([]Node, error) {
			return []Node{{URL: node.URL, State: Running}, {Name: "node1", State: Down}}, nil
		},
	}
	prefix := "/" + testSecret
	call := func(method, path, body string, changes ...func(*http.Request)) *httptest.ResponseRecorder {
		r := httptest.NewRequest(method, "http://127.0.0.1:7800"+prefix+path, strings.NewReader(body))
		r.RemoteAddr = "127.0.0.1:9"
		for _, change := range changes {
			change(r)
		}
		w := httptest.NewRecorder()
		newDashboard(config).ServeHTTP(w, r)
		return w
	}
	message := func(kind string, genesis chain.Hash) []byte {
		return sign.Domain{Kind: kind, Version: 1, Genesis: genesis}.Message([]byte("content"))
	}
	order := func(from string, message []byte) string {
		return fmt.Sprintf(`{"from": %q, "message": "%x"}`, from, message)
	}
	valid := message("kvledger/tx", config.Genesis)
	signature := ed25519.Sign(ed25519.NewKeyFromSeed(seed[:]), valid)
	require.JSONEq(t, fmt.Sprintf(`"%x"`, signature), call("POST", "/api/sign", order("alice", valid)).Body.String())
	for _, body := range []string{
		order("node0", valid), order("locked", valid), order("alice", nil), order("alice", valid[:len(valid)-1]),
		order("alice", message("kvledger/owner", config.Genesis)), order("alice", message("kvledger/tx", chain.Hash{8})),
	} {
		require.Equal(t, 400, call("POST", "/api/sign", body).Code, body)
	}
	require.Equal(t, "/chain?from=2", call("GET", "/api/node/0/chain?from=2", "").Body.String())
	down := call("GET", "/api/node/1/ledger", "")
	require.Equal(t, 503, down.Code)
	require.JSONEq(t, `{"error": "node1 is down"}`, down.Body.String())
	for _, path := range []string{"2/ledger", "x/ledger", "0/metrics"} {
		require.Equal(t, 404, call("GET", "/api/node/"+path, "").Code, path)
	}
	for _, foreign := range []func(*http.Request){
		func(r *http.Request) { r.Header.Set("Origin", "http://site.test") },
		func(r *http.Request) { r.Host = "site.test:7800" },
		func(r *http.Request) { r.RemoteAddr = "192.0.2.1:9" },
	} {
		require.Equal(t, 403, call("POST", "/api/sign", order("alice", valid), foreign).Code)
		require.Equal(t, 403, call("POST", "/api/node/0/tx", "{}", foreign).Code)
	}

	config.Control = nil
	prefix = ""
	require.Equal(t, 405, call("POST", "/api/sign", order("alice", valid)).Code)
	require.Equal(t, 405, call("POST", "/api/node/0/tx", "{}").Code)
	require.Contains(t, call("GET", "/synod.js", "").Body.String(), "./synod/client.js")
	require.Contains(t, call("GET", "/synod/client.js", "").Body.String(), "function connect")
}
