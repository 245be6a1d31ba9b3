package cli

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/display"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/store"
)

// behindLogin returns the URL of a proxy that wants a login and a path prefix, and that normalizes paths.
func behindLogin(t *testing.T, node http.Handler) string {
	proxy := httptest.NewServer(http.StripPrefix("/chain", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "sesame" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		r.URL.Path = path.Clean(r.URL.Path)
		r.URL.RawPath = ""
		node.ServeHTTP(w, r)
	})))
	t.Cleanup(proxy.Close)
	return strings.Replace(proxy.URL, "//", "//wallet:sesame@", 1) + "/chain"
}

func TestCommandsWorkBehindALogin(t *testing.T) {
	u := newSaltingUser(t)
	node := behindLogin(t, u.node)
	u.ok(payBob + node + " --wait")
	u.ok("light --home DIR/net --node " + node)
	u.ok("query @version --node " + node)
	u.fails("query other/../@version --node "+node, "a proxy must pass paths on unchanged")
}

// emptyNode has the genesis of a directory, an empty store and no blocks. Without a PID it is a public port.
func emptyNode(t *testing.T, dir string, pid int) http.Handler {
	g, err := home.ReadGenesis(dir)
	require.NoError(t, err)
	mux := http.NewServeMux()
	mux.HandleFunc("GET /status", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(api.Status{Genesis: g.Hash(), Consensus: "tendermint", PID: pid})
	})
	if pid != 0 {
		mux.HandleFunc("GET /checkpoint", func(w http.ResponseWriter, _ *http.Request) {
			st := store.NewMemory()
			defer st.Close()
			_, _ = store.WriteCheckpoint(context.Background(), w, st) // the command reports a short one
		})
	}
	return mux
}

func TestCommandsShowNoPassword(t *testing.T) {
	dir, folders := initFolders(t, 1, "--consensus", "tendermint")
	node := behindLogin(t, emptyNode(t, dir, 1))
	for _, c := range []struct{ line, want string }{
		{"node --home DIR --join-block NODE/elsewhere", "want a block's hash"}, // first, since a node with a store starts without its pin
		{"settings --node NODE", "shows no settings"},
		{"status --node NODE?key=1", "is not the URL of a node"},
		{"store verify --node NODE/elsewhere", "/checkpoint"},
		{"store restore --home DIR --timeout 1ms --node NODE", "has no such blocks"},
		{"backup --home DIR --out DIR/../saved --node NODE", "give its URL with --node"},
		{"dashboard http://wallet:sesame,@127.0.0.1", "must not hold a user or password"},
	} {
		args := strings.Fields(c.line)
		for i := range args {
			args[i] = strings.NewReplacer("NODE", node, "DIR", folders[0]).Replace(args[i])
		}
		err := Run(t.Context(), cointest.App(), args, io.Discard, io.Discard)
		require.ErrorContains(t, err, c.want, c.line)
		require.NotContains(t, err.Error(), "sesame")
	}
	t.Setenv(display.Variable, display.Terminal)
	_, page, _ := command(t.Context(), "store", "verify", "--node", node)
	require.Contains(t, page, "http://***@127.0.0.1")
}

func TestRestoreFromAPublicPortNamesTheWayOut(t *testing.T) {
	dir, folders := initFolders(t, 1, "--consensus", "tendermint")
	node := behindLogin(t, emptyNode(t, dir, 0))
	stderr := failsEarly(t, "a public port serves no checkpoints", "store", "restore", "--home", folders[0], "--node", node, "--timeout", "1ms")
	require.Regexp(t, "store checkpoint .* --from", stderr)
}
