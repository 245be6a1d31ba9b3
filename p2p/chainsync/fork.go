package chainsync

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// DeepForkError says that a peer's chain has another block where ours has a final one, so that we
// can never switch to it. If Final is block 0, the peer has another genesis. The peer's tip is as the peer reports it.
type DeepForkError struct {
	Peer         p2p.PeerID
	Final        chain.Tip // our newest block that cannot be rolled back
	Ours, Theirs chain.Tip
	K            int
}

// Error names both tips and the way out. Once a block is final, another genesis looks like any deep fork.
func (e *DeepForkError) Error() string {
	if e.Final.BlockNo == 0 {
		return fmt.Sprintf("chainsync: peer %s has another genesis than our %v, so it belongs to another network; "+
			"compare the genesis of both nodes", e.Peer, e.Final.Point.Hash)
	}
	return fmt.Sprintf("chainsync: fork deeper than K = %d: peer %s is at block %d of a chain without our final block %v, we are at block %d; "+
		"compare the genesis of both nodes, and only if it is the same, sync the nodes on the minority side again from an empty store",
		e.K, e.Peer, e.Theirs.BlockNo, e.Final, e.Ours.BlockNo)
}

func (c *client) reportFork(ctx context.Context, ours chain.Fragment) {
	c.cfg.DeepFork(ctx, &DeepForkError{Peer: c.s.Peer(), Final: ours.Anchor(), Ours: ours.Tip(), Theirs: c.tip, K: c.cfg.K})
}

// explainMiss follows a search that found no intersection. That is a fork only if the peer was known
// to store the height of our anchor; otherwise it is behind us or began at a later snapshot. The
// answer to a search has no tip, so one step is requested to learn the peer's range for the next.
func (c *client) explainMiss(ctx context.Context, idle InitiatorIdle, ours chain.Fragment) (InitiatorIdle, error) {
	if c.cfg.DeepFork == nil {
		return idle, nil
	}
	if final := ours.Anchor().BlockNo; c.oldest <= final && final <= c.tip.BlockNo {
		c.reportFork(ctx, ours)
	}
	if c.cfg.Pruned != nil && ours.Tip().BlockNo < c.oldest && c.oldest <= c.tip.BlockNo {
		c.cfg.Pruned(ctx, c.oldest)
	}
	if c.probed == c.tip.Point && ours.Anchor().BlockNo <= c.tip.BlockNo && c.tip.BlockNo > 0 {
		return idle, nil // a step would wait for the peer's next block, while our chain may come to meet its own
	}
	pipe, err := idle.Pipeline().RequestNext()
	for err == nil && c.s.Outstanding() > 0 {
		var m InitiatorIdlePipelineMsg
		m, err = pipe.Recv()
		switch m := m.(type) {
		case *InitiatorIdlePipelineRollForward:
			c.tip, c.oldest, pipe = m.Tip, min(c.oldest, m.Header.BlockNo()-1), m.Next
			c.probed = m.Header.Point()
		case *InitiatorIdlePipelineRollBackward:
			c.tip, c.probed, pipe = m.Tip, m.To, m.Next
		case *InitiatorIdlePipelineAwaitReply:
			pipe = m.Next
		}
	}
	if err != nil {
		return InitiatorIdle{}, err
	}
	return pipe.Idle()
}

// checkCandidate reports a fork that has become too deep while the peer was being followed.
func (c *client) checkCandidate(ctx context.Context) error {
	if c.cfg.DeepFork == nil {
		return nil
	}
	ours, err := stm.Query(ctx, c.cfg.Selection)
	if err != nil {
		return err
	}
	final := ours.Anchor()
	if _, shared := c.has.Index(final.Point); !shared && c.has.Anchor().BlockNo <= final.BlockNo && final.BlockNo <= c.has.Tip().BlockNo {
		c.reportFork(ctx, ours)
	}
	return nil
}
