package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
)

func decoded[T any](t *testing.T, text string) (v T) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(text), &v), text)
	return v
}

func awaitValidators(t *testing.T, url string, want int) {
	waitFor(t, url, func(api.Status) bool {
		return len(decoded[api.Validators](t, mustRun(t, "validators", "--node", url, "--json")).Validators) == want
	})
}

func TestNewNodeReplacesAValidator(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	dir, folders := initFolders(t, 1, "--consensus", "tendermint", "--epoch-slots", "4", "--retain", "10", "--depth", "4")
	first := spawn(t, folders[0])
	waitFor(t, first.ready.HTTP, func(s api.Status) bool { return s.Oldest > 1 })
	made := decoded[added](t, mustRun(t, "add-node", "--home", dir, "--listen", home.Loopback("tcp", 0), "--http", "127.0.0.1:0", "--json"))
	second := spawn(t, made.Home, "--join-validators", strings.Fields(mustRun(t, "validators", "--node", first.ready.HTTP))[3])
	require.Greater(t, statusAbove(t, second, 1).Oldest, uint64(1), "by state sync")

	send(t, dir, first, "alice", made.Account, 2000)
	send(t, dir, first, "alice", "node0", 1)
	mustRun(t, "tx", "bond", "--home", dir, "--node", first.ready.HTTP, "--from", made.Name, "--amount", "1000", "--wait")
	awaitValidators(t, second.ready.HTTP, 2)
	mustRun(t, "tx", "unbond", "--home", dir, "--node", first.ready.HTTP, "--from", "node0", "--amount", "1000", "--wait")
	awaitValidators(t, second.ready.HTTP, 1)
	first.end(t, syscall.SIGTERM)
	send(t, dir, second, "alice", "bob", 7)

	got := decoded[verified](t, mustRun(t, "light", "bob", "--home", dir, "--node", second.ready.HTTP, "--json"))
	require.EqualValues(t, 1_000_007, got.Account.Balance)
	require.GreaterOrEqual(t, got.Changes, uint64(2))

	target, err := url.Parse(second.ready.HTTP)
	require.NoError(t, err)
	liar := httptest.NewServer(&httputil.ReverseProxy{Transport: &http.Transport{DisableKeepAlives: true}, Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		if strings.HasPrefix(r.In.URL.Path, "/proof/") {
			r.Out.URL.Path = "/proof/" + made.Account
		}
	}})
	defer liar.Close()
	mustFail(t, "proof", "light", "bob", "--home", dir, "--node", liar.URL)
	other, _ := initFolders(t, 1, "--consensus", "tendermint")
	for _, want := range []string{"invalid certificate", "--node is of another network"} {
		mustFail(t, want, "light", "--home", other, "--node", second.ready.HTTP)
	}
}

// The proxy shows the state from before a payment at the payment's height, as an abandoned fork would.
func TestLightAsksAgainAfterARollback(t *testing.T) {
	t.Parallel()
	dir, folders := initFolders(t, 1, "--consensus", "tendermint", "--epoch-slots", "4")
	node := spawn(t, folders[0])
	statusAbove(t, node, 1)
	send(t, dir, node, "alice", "bob", 7)
	paid := statusAbove(t, node, 1).Height

	target, err := url.Parse(node.ready.HTTP)
	require.NoError(t, err)
	honest := httputil.NewSingleHostReverseProxy(target)
	honest.Transport = &http.Transport{DisableKeepAlives: true}
	forked := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/proof/") || r.URL.RawQuery != "height=0" {
			honest.ServeHTTP(w, r)
			return
		}
		r.URL.RawQuery = "height=1"
		early := httptest.NewRecorder()
		honest.ServeHTTP(early, r)
		var proof api.Proof
		assert.NoError(t, json.Unmarshal(early.Body.Bytes(), &proof))
		proof.Height = paid
		assert.NoError(t, json.NewEncoder(w).Encode(proof))
	}))
	defer forked.Close()

	got := decoded[verified](t, mustRun(t, "light", "bob", "--home", dir, "--node", forked.URL, "--json"))
	require.EqualValues(t, 1_000_007, got.Account.Balance)
}
