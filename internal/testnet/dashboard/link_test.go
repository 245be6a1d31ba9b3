package dashboard

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
)

const testSecret = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

func callLocally(d *Dashboard, method, path, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, "http://127.0.0.1:7800"+path, strings.NewReader(body))
	r.RemoteAddr = "127.0.0.1:9"
	w := httptest.NewRecorder()
	d.ServeHTTP(w, r)
	return w
}

func TestOnlyTheLinkCommands(t *testing.T) {
	k := new(killer)
	sent := 0
	config := Config{
		Control: k, Secret: testSecret, Accounts: []Account{{Name: "alice"}},
		Nodes: func(context.Context) ([]Node, error) {
			return []Node{{URL: "http://node.invalid", State: Running}}, nil
		},
		Send: func(context.Context, *api.Client, Order) (chain.Hash, error) {
			sent++
			return chain.Hash{}, nil
		},
		NodeRoutes: map[string]http.Handler{
			"/query/": http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.URL.EscapedPath()) }),
		},
	}
	d := newDashboard(config)
	const link, order, node = "/" + testSecret, `{"from": "alice"}`, `{"node": 0}`
	for _, prefix := range []string{"", link[:10], link + "A", "/" + strings.Repeat("Z", len(testSecret))} {
		for path, body := range map[string]string{"send": order, "sign": order, "node/0/tx": "{}", "control/kill": node, "control/traffic": "{}"} {
			w := callLocally(d, "POST", prefix+"/api/"+path, body)
			require.Equal(t, 403, w.Code, prefix+path)
			require.Contains(t, w.Body.String(), "the link that the up command has printed")
		}
		about := callLocally(d, "GET", prefix+"/api/network", "").Body.String()
		require.Regexp(t, `"controls": ?false,\s*"controls_at": ?"the link`, about)
		require.NotContains(t, about, testSecret)
		require.Contains(t, callLocally(d, "GET", prefix+"/", "").Body.String(), "<title>")
		require.Equal(t, "/query/a%2Fb", callLocally(d, "GET", prefix+"/query/a%2Fb", "").Body.String())
	}
	require.Zero(t, sent)
	require.Empty(t, k.killed)

	for _, end := range []string{"", ".", ")."} {
		require.Equal(t, link+"/", callLocally(d, "GET", link+end, "").Header().Get("Location"), end)
	}
	require.Regexp(t, `"controls": ?true`, callLocally(d, "GET", link+"/api/network", "").Body.String())
	require.Equal(t, "/query/a%2Fb", callLocally(d, "GET", link+"/query/a%2Fb", "").Body.String())
	require.Equal(t, 200, callLocally(d, "POST", link+"/api/send", order).Code)
	require.Equal(t, 200, callLocally(d, "POST", link+"/api/control/kill", node).Code)
	require.Equal(t, 1, sent)
	require.Len(t, k.killed, 1)

	config.Secret = ""
	require.Equal(t, 403, callLocally(newDashboard(config), "POST", "/api/send", order).Code)
}

func TestTheSecretOutlastsARunUnlessItIsUnsafe(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, home.SecretFile)
	keep := func() string {
		secret, err := KeepSecret(dir)
		require.NoError(t, err)
		require.Regexp(t, `^[A-Z2-7]{26,}$`, secret)
		return secret
	}
	first := keep()
	require.Equal(t, first, keep())
	if runtime.GOOS != "windows" {
		require.NoError(t, os.Chmod(path, 0o644))
		require.NotEqual(t, first, keep())
	}
	for _, damaged := range []string{"", "AAAA", testSecret + "/" + testSecret} {
		require.NoError(t, os.WriteFile(path, []byte(damaged), 0o600))
		require.Equal(t, keep(), keep())
	}

	usable, err := KeepSecret(filepath.Join(dir, "missing"))
	require.Error(t, err)
	require.Len(t, usable, len(first))
}

// refuser is a Controller whose commands all fail.
type refuser struct{ Controller }

func (refuser) Kill(context.Context, int) error    { return errors.New("cannot kill") }
func (refuser) Restart(context.Context, int) error { return errors.New("cannot restart") }
func (refuser) Pause(context.Context, int) error   { return errors.New("cannot pause") }
func (refuser) Resume(context.Context, int) error  { return errors.New("cannot resume") }

func TestARepeatedCommandSucceeds(t *testing.T) {
	nodes := []Node{{State: Down}, {State: Paused}, {State: Running}}
	d := newDashboard(Config{Control: refuser{}, Secret: testSecret, Nodes: func(context.Context) ([]Node, error) { return nodes, nil }})
	for command, done := range map[string]int{"kill": 0, "pause": 1, "resume": 2, "restart": -1} {
		for i := range nodes {
			w := callLocally(d, "POST", "/"+testSecret+"/api/control/"+command, fmt.Sprintf(`{"node": %d}`, i))
			require.Equal(t, i == done, w.Code == 200, "%s of a node that is %s: %s", command, nodes[i].State, w.Body)
		}
	}
}
