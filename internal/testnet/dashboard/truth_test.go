package dashboard

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/node/health"
)

// fakeNode serves a chain that differs from all others above the height forkAt, unless that is 0.
type fakeNode struct {
	height, forkAt, oldest, final uint64
	conditions                    []health.Condition
}

func (f fakeNode) hash(height uint64) chain.Hash {
	if f.forkAt > 0 && height > f.forkAt {
		return chain.HashOf(fmt.Append(nil, height, f.forkAt))
	}
	return chain.HashOf(fmt.Append(nil, height))
}

func (f fakeNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var headers []api.Header
	from, limit, _ := api.Span(r.URL.RawQuery)
	for h := max(from, f.oldest); h <= f.height && len(headers) < limit; h++ {
		headers = append(headers, api.Header{Height: h, Hash: f.hash(h), Prev: f.hash(h - 1)})
	}
	status := api.Status{Genesis: f.hash(0), Height: f.height, Tip: f.hash(f.height), Final: f.final}
	if body, ok := map[string]any{"/status": status, "/headers": headers, "/conditions": f.conditions}[r.URL.Path]; ok {
		_ = json.NewEncoder(w).Encode(body)
	} else if r.URL.Path == "/peers" { // a detail that fails must not make the node silent
		w.WriteHeader(http.StatusServiceUnavailable)
	} else {
		http.NotFound(w, r)
	}
}

func attach(t *testing.T, fakes ...fakeNode) *Dashboard {
	var nodes []Node
	for _, f := range fakes {
		server := httptest.NewServer(f)
		t.Cleanup(server.Close)
		nodes = append(nodes, Node{URL: server.URL, State: Running})
	}
	d := newDashboard(Config{Public: true, Nodes: func(context.Context) ([]Node, error) { return nodes, nil }})
	t.Cleanup(d.collector.close)
	return d
}

func TestAForkIsToldFromALagAtAnyDistance(t *testing.T) {
	for _, c := range []struct {
		other   fakeNode
		verdict string
		shared  *uint64
	}{
		{fakeNode{}, "One chain", nil},
		{fakeNode{height: 700}, "One chain", nil},
		{fakeNode{height: 50, conditions: []health.Condition{{Kind: health.Pruned}}}, "1 of 2 not ready", nil},
		{fakeNode{height: 50, conditions: []health.Condition{{Kind: health.Forked}}}, "Forked", nil},
		{fakeNode{height: 9000, conditions: []health.Condition{{Kind: health.DiskFull, Warning: true}}}, "Running, with warnings", nil},
		{fakeNode{height: 9000, conditions: []health.Condition{{Kind: health.DiskFull, Warning: true}, {Kind: health.UpgradeNeeded, Warning: true}}}, "Upgrade needed", nil},
		{fakeNode{height: 9000, conditions: []health.Condition{{Kind: health.AttachmentFailed, Warning: true}}}, "Attachment failed", nil},
		{fakeNode{height: 9000, forkAt: 8999}, "Short fork", new(uint64(8999))},
		{fakeNode{height: 8997, forkAt: 8996}, "Short fork", new(uint64(8996))},
		{fakeNode{height: 8996, forkAt: 8995}, "Forked into 2 chains", new(uint64(8995))},
		{fakeNode{height: 9000, forkAt: 8999, final: 9000}, "Forked into 2 chains", new(uint64(8999))},
		{fakeNode{height: 700, forkAt: 123}, "Forked into 2 chains", new(uint64(123))},
		{fakeNode{height: 700, forkAt: 12}, "Forked into 2 chains", nil},
	} {
		s, err := attach(t, fakeNode{height: 9000, oldest: 100}, c.other).state(t.Context())
		require.NoError(t, err)
		require.Equal(t, c.verdict, s.Verdict.Text, c.other)
		require.Equal(t, c.shared, s.Chains[s.Nodes[1].Chain].Shared, c.other)
	}
}

func TestTheDefaultPartitionLeavesAQuorum(t *testing.T) {
	for _, c := range []struct {
		weights []uint64
		quorum  uint64
		down    int // the first so many
		want    []int
	}{
		{[]uint64{1, 1, 1, 1, 1}, 4, 0, []int{4}},
		{[]uint64{1, 1, 1, 1, 1}, 0, 0, []int{3, 4}},
		{[]uint64{1, 1, 1, 1, 0}, 3, 0, []int{3}},
		{[]uint64{1, 1, 1, 6}, 7, 0, []int{1, 2}},
		{[]uint64{1, 1, 1, 1}, 3, 1, []int{}},
	} {
		view, nodes := api.Consensus{Quorum: c.quorum}, make([]nodeState, len(c.weights))
		for i, weight := range c.weights {
			view.Members = append(view.Members, api.Member{Name: fmt.Sprint(i), Weight: weight})
		}
		for i := c.down; i < len(nodes); i++ {
			view.Self = fmt.Sprint(i)
			nodes[i].Consensus, nodes[i].State = view, Running
		}
		require.Equal(t, c.want, minority(nodes), c)
	}
}

func TestAPublicDashboardOnlyReads(t *testing.T) {
	d := attach(t, fakeNode{height: 3})
	for request, status := range map[[2]string]int{
		{"GET", "/api/state"}: 200, {"GET", "/api/timeline?height=3"}: 200, {"GET", "/api/timeline?limit=-1"}: 400,
		{"GET", "/api/find?kind=checkpoint"}: 400, {"GET", "/api/find?kind=query&q=../status"}: 404,
		{"POST", "/api/send"}: 405, {"POST", "/api/control/heal"}: 405, {"POST", "/api/control/traffic"}: 405,
	} {
		w := httptest.NewRecorder()
		d.ServeHTTP(w, httptest.NewRequest(request[0], request[1], nil)) // as if from another machine
		require.Equal(t, status, w.Code, request)
		require.Equal(t, policy, w.Header().Get("Content-Security-Policy"))
		require.Equal(t, "strict-origin", w.Header().Get("Referrer-Policy"))
	}
}
