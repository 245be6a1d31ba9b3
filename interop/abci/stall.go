package abci

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// retainedTimeout bounds the wait for a peer to say which decisions it has.
const retainedTimeout = 2 * time.Second

// retained is the range of decisions that a node can serve.
type retained struct {
	_           struct{} `cbor:",toarray"`
	First, Last uint64
}

// stallTime is how long a healthy chain goes without a block at most.
func (n *Node) stallTime() time.Duration {
	rounds := 10 * n.config.Timeout
	return min(n.config.EmptyInterval, math.MaxInt64-rounds) + rounds
}

func (n *Node) reportStalls(ctx context.Context) error {
	for {
		height := n.state.Load(ctx).Height
		if err := env.Sleep(ctx, n.stallTime()); err != nil {
			return err
		}
		if n.state.Load(ctx).Height != height {
			continue
		}
		if cause, err := n.explainStall(ctx); err == nil && n.state.Load(ctx).Height == height {
			n.config.Report(fmt.Errorf("abci: no block after %d for %v; %s", height, n.stallTime(), cause))
		}
	}
}

func (n *Node) explainStall(ctx context.Context) (string, error) {
	status, err := stm.Query(ctx, n.replica.Load(ctx).Status)
	if err != nil {
		return "", err
	}
	if oldest, pruned := n.prunedByPeers(ctx, status.Height+1); pruned {
		return fmt.Sprintf("its peers have pruned decision %d, and keep those from %d on: empty the application and use state sync (--state-sync), "+
			"or add a peer that keeps more", status.Height+1, oldest), nil
	}
	return "consensus: " + status.Explain(nil) + n.explainVotes(ctx), ctx.Err()
}

// prunedByPeers reports whether some peers are past a decision and none of them still has it. If so,
// it returns the oldest that they have. Peers can lie, so the answer serves only as a diagnosis.
func (n *Node) prunedByPeers(ctx context.Context, decision uint64) (oldest uint64, pruned bool) {
	peers, _ := stm.Query(ctx, n.config.Network.Connected) // it does not wait
	oldest = math.MaxUint64
	for _, peer := range peers {
		if r, err := n.askRetained(ctx, peer); err == nil && r.Last >= decision { // an older release does not answer
			oldest, pruned = min(oldest, r.First), true
		}
	}
	return oldest, pruned && oldest > decision
}

func (n *Node) askRetained(ctx context.Context, peer p2p.PeerID) (r retained, _ error) {
	ctx, cancel := env.WithTimeout(ctx, retainedTimeout)
	defer cancel()
	raw, err := n.askPeer(ctx, peer, syncRequest{Kind: askRetained})
	if err == nil {
		err = chain.Unmarshal(raw, &r)
	}
	return r, err
}

func (n *Node) listRetained(ctx context.Context) ([]byte, error) {
	r, err := stm.Query(ctx, func(tx *stm.Tx) (r retained) {
		r.First, r.Last = n.replica.Get(tx).Heights(tx)
		return r
	})
	return encode(r), err
}
