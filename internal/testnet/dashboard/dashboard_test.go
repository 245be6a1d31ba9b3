package dashboard

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// killer is a Controller that only kills.
type killer struct {
	Controller
	killed []int
}

func (k *killer) Kill(_ context.Context, node int) error {
	k.killed = append(k.killed, node)
	return nil
}

func TestControlRefusesForeignAndMalformedRequests(t *testing.T) {
	const valid = `{"node": 1}`
	header := func(name, value string) func(*http.Request) {
		return func(r *http.Request) { r.Header.Set(name, value) }
	}
	own := header("Origin", "http://127.0.0.1:7800")
	for name, c := range map[string]struct {
		change func(*http.Request)
		body   string
		status int
	}{
		"own page":        {own, valid, 200},
		"curl":            {func(r *http.Request) { r.Host = "localhost:7800" }, valid, 200},
		"IPv6":            {func(r *http.Request) { r.Host = "[::1]:7800" }, valid, 200},
		"another site":    {header("Origin", "http://site.test"), valid, 403},
		"another port":    {header("Origin", "http://127.0.0.1:1"), valid, 403},
		"opaque origin":   {header("Origin", "null"), valid, 403},
		"fetch metadata":  {header("Sec-Fetch-Site", "same-site"), valid, 403},
		"rebound name":    {func(r *http.Request) { r.Host = "localhost.site.test:7800" }, valid, 403},
		"another machine": {func(r *http.Request) { r.RemoteAddr = "192.0.2.1:9" }, valid, 403},
		"GET":             {func(r *http.Request) { r.Method = http.MethodGet }, valid, 404},
		"no node":         {own, `{}`, 400},
		"unknown node":    {own, `{"node": 2}`, 400},
		"oversize":        {own, strings.Repeat(" ", 1<<20) + valid, 400},
	} {
		k := new(killer)
		d := newDashboard(Config{Control: k, Secret: testSecret, Public: true, Nodes: func(context.Context) ([]Node, error) { return make([]Node, 2), nil }})
		r, w := httptest.NewRequest(http.MethodPost, "http://127.0.0.1:7800/"+testSecret+"/api/control/kill", strings.NewReader(c.body)), httptest.NewRecorder()
		r.RemoteAddr = "127.0.0.1:9"
		c.change(r)
		d.ServeHTTP(w, r)
		require.Equal(t, c.status, w.Code, "%s: %s", name, w.Body)
		require.Equal(t, c.status == 200, len(k.killed) == 1, name)
	}
}

func TestTreeIsBoundedAndAStoppedNodeKeepsItsFigures(t *testing.T) {
	var height atomic.Uint64
	hash := func(height uint64) chain.Hash { return chain.HashOf(fmt.Append(nil, height)) }
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var headers []api.Header
		for h, _ := strconv.ParseUint(r.FormValue("from"), 10, 64); h > 0 && h <= height.Load(); h++ {
			headers = append(headers, api.Header{Height: h, Hash: hash(h), Prev: hash(h - 1)})
		}
		bodies := map[string]any{"/status": api.Status{Height: height.Load(), Tip: hash(height.Load())}, "/headers": headers}
		_ = json.NewEncoder(w).Encode(bodies[r.URL.Path])
	}))
	defer server.Close()
	nodes := []Node{{Name: "node0", URL: server.URL, State: Running}, {Name: "node1", URL: server.URL, State: Running}}
	c := newCollector(func(context.Context) ([]Node, error) { return nodes, nil })
	defer c.close()
	for range 100 {
		height.Add(10)
		s, err := c.collect(t.Context())
		require.NoError(t, err)
		require.Equal(t, height.Load(), s.Blocks[len(s.Blocks)-1].Height)
		require.LessOrEqual(t, len(s.Blocks), 3*treeDepth)
		require.EqualValues(t, 10, s.Nodes[1].Status.Height)
		require.Equal(t, nodes[1].State == Down, s.Nodes[1].Silent)
		nodes[1].State = Down
	}
}
