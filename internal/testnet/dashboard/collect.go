package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/registry"
)

const treeDepth = 24

// state is the body of /api/state.
type state struct {
	Millis int64        `json:"millis"` // Unix time
	Nodes  []nodeState  `json:"nodes"`
	Blocks []api.Header `json:"blocks"` // by height
	DAG    *dagState    `json:"dag,omitempty"`

	Chains   []branch `json:"chains"`
	Verdict  verdict  `json:"verdict"`
	Minority []int    `json:"minority"`          // the nodes that a default partition cuts off
	Traffic  *bool    `json:"traffic,omitempty"` // whether it is on; nil if there is no switch
}

// dagState is one node's view of the DAG.
type dagState struct {
	Node string `json:"node"`
	api.DAG
}

// collector gathers the state. Calls of collect must not overlap.
type collector struct {
	nodes   func(context.Context) ([]Node, error)
	sources []*source
	lastDAG *dagState
	blocks  map[chain.Hash]api.Header
}

func newCollector(nodes func(context.Context) ([]Node, error)) *collector {
	return &collector{nodes: nodes, blocks: map[chain.Hash]api.Header{}}
}

func (c *collector) collect(ctx context.Context) (state, error) {
	nodes, err := c.nodes(ctx)
	if err != nil {
		return state{}, err
	}
	for len(c.sources) < len(nodes) {
		c.sources = append(c.sources, &source{})
	}
	out := state{Millis: env.Now(ctx).UnixMilli()}
	err = registry.Run(ctx, func(_ context.Context, scope *registry.Scope) error {
		for i, n := range nodes {
			scope.Go(fmt.Sprint("node ", i), func(ctx context.Context) error {
				c.sources[i].update(ctx, n, c.blocks)
				return nil
			})
		}
		return nil
	})
	for _, s := range c.sources {
		for _, h := range s.headers {
			c.blocks[h.Hash] = h
		}
	}
	out.Chains = c.groupByChain(ctx)
	for _, s := range c.sources {
		out.Nodes = append(out.Nodes, s.last)
	}
	out.Verdict, out.Minority = judge(out.Nodes), minority(out.Nodes)
	maps.DeleteFunc(c.blocks, func(_ chain.Hash, h api.Header) bool {
		return !slices.ContainsFunc(out.Nodes, func(n nodeState) bool {
			return h.Height < n.Status.Height+treeDepth && n.Status.Height < h.Height+treeDepth
		})
	})
	out.Blocks = slices.SortedFunc(maps.Values(c.blocks), func(a, b api.Header) int {
		return cmp.Or(cmp.Compare(a.Height, b.Height), cmp.Compare(a.Slot, b.Slot), slices.Compare(a.Hash[:], b.Hash[:]))
	})
	out.DAG = c.dag(ctx, out.Nodes)
	return out, err
}

// dag asks the first node that keeps up, since a DAG is too large to fetch from all. It returns nil
// if the protocol has none.
func (c *collector) dag(ctx context.Context, nodes []nodeState) *dagState {
	const lagMax = 2 // heights by which polls of healthy nodes differ
	best := -1
	for i, n := range nodes {
		if !n.Silent && (best < 0 || n.Status.Height > nodes[best].Status.Height+lagMax) {
			best = i
		}
	}
	if best < 0 {
		return c.lastDAG
	}
	ctx, cancel := env.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	if dag, err := api.Get[api.DAG](ctx, c.sources[best].client, "/dag"); err == nil && len(dag.Vertices) > 0 {
		c.lastDAG = &dagState{nodes[best].Name, dag}
	}
	return c.lastDAG
}

func (c *collector) close() {
	for _, s := range c.sources {
		s.close()
	}
}
