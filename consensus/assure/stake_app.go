package assure

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/stm"
)

// stakeWorld is a cluster in which every block changes a weight slightly. It has one pending transaction.
type stakeWorld struct {
	online      []consensus.Weight // by node
	offline     []consensus.Weight // of validators that never run; their IDs are the lowest
	offlineFrom uint64             // the height after which they are validators

	request byte         // the number of the pending transaction
	holders campaign.Set // the nodes that have it
	censor  int          // the node that leaves it out, or -1

	payloads []string
	makers   []int            // by height, from 1
	included []*stm.Var[byte] // the last transaction that each node has applied
}

func (w *stakeWorld) run(ctx context.Context, s Suite, test func(context.Context, *Network) error) error {
	w.censor, w.included = -1, each(w.online, func(consensus.Weight) *stm.Var[byte] { return stm.NewVar(byte(0)) })
	cluster := chain.HashOf(binary.BigEndian.AppendUint64(nil, env.Rand(ctx).Uint64())) // it seeds the draws
	return Cluster{Protocol: s.Protocol, Members: len(w.online), Latency: timeout / 20, Configure: func(node int, c *host.Config) {
		c.Cluster, c.Members, c.App = cluster, w.membersAfter(0), &stakeApp{world: w, node: node}
		if s.Configure != nil {
			s.Configure(node, c)
		}
	}}.Run(ctx, test)
}

// membersAfter also lets the first of several offline validators come and go, which renumbers all others.
func (w *stakeWorld) membersAfter(height uint64) (all []consensus.Member) {
	for node, weight := range w.online {
		all = append(all, consensus.Member{ID: ID(node), Weight: weight})
	}
	all[height%uint64(len(all))].Weight += consensus.Weight(1 + height%7)
	for i, weight := range w.offline {
		if away := i == 0 && len(w.offline) > 1 && height/5%2 == 1; height >= w.offlineFrom && !away {
			all = append(all, consensus.Member{ID: consensus.ID(fmt.Sprintf("offline%02d", i)), Weight: weight})
		}
	}
	return all
}

// stakeApp is a node's application. A payload is its maker, a transaction or 0, and a nonce.
type stakeApp struct {
	stopwatch
	world *stakeWorld
	node  int
}

func (a *stakeApp) pending(ctx context.Context) byte {
	if w := a.world; w.holders.Has(a.node) && w.censor != a.node && w.included[a.node].Load(ctx) < w.request {
		return w.request
	}
	return 0
}

func (a *stakeApp) Prepare(ctx context.Context, _ uint64, bytes int) ([]byte, error) {
	return a.PrepareOn(ctx, nil, bytes)
}

func (a *stakeApp) PrepareOn(ctx context.Context, _ [][]byte, _ int) ([]byte, error) {
	return binary.BigEndian.AppendUint64([]byte{byte(a.node), a.pending(ctx)}, env.Rand(ctx).Uint64()), nil
}

// Merge keeps the first batch with the newest transaction.
func (*stakeApp) Merge(_ context.Context, batches [][]byte) ([]byte, error) {
	return slices.MaxFunc(batches, func(a, b []byte) int { return int(a[1]) - int(b[1]) }), nil
}

func (a *stakeApp) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	w := a.world
	a.height = d.Height
	if len(d.Payload) < 2 {
		return consensus.Outcome{}, fmt.Errorf("%w: nobody has proposed %x at height %d", ErrInvalid, d.Payload, d.Height)
	}
	if d.Height > uint64(len(w.makers)) {
		w.makers, w.payloads = append(w.makers, int(d.Payload[0])), append(w.payloads, string(d.Payload))
	}
	if first := w.payloads[d.Height-1]; first != string(d.Payload) {
		return consensus.Outcome{}, fmt.Errorf("%w at height %d: %x and %x", ErrDisagreement, d.Height, first, d.Payload)
	}
	included := w.included[a.node]
	return consensus.Outcome{Members: w.membersAfter(d.Height)}, set(ctx, included, max(included.Load(ctx), d.Payload[1]))
}

func (a *stakeApp) PendingRequests(ctx context.Context, _ int) ([]host.Request, error) {
	if request := a.pending(ctx); request != 0 {
		return []host.Request{{ID: chain.Hash{request}, Raw: []byte{request}}}, nil
	}
	return nil, nil
}

func (a *stakeApp) AddRequest(_ context.Context, _ consensus.ID, request []byte) error {
	if request[0] == a.world.request {
		a.world.holders |= 1 << a.node
	}
	return nil
}

func (*stakeApp) DropRequest(context.Context, chain.Hash) error { return nil }
