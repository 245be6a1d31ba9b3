package node

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/chainsync"
)

// withChainSync calls walk with a source of a peer's consecutive headers after a block. Peers of v0.2.0
// send headers without certificates only in chain-sync. The session supplants the one that follows the peer.
func (l *links) withChainSync(ctx context.Context, peer p2p.PeerID, after chain.Point, walk func(headerSource) error) error {
	return l.initiate(ctx, peer, chainsync.Protocol(), func(ctx context.Context, c p2p.Conn) error {
		idle, session := chainsync.NewInitiator(ctx, c)
		defer func() {
			c.Stream.Reset(p2p.CodeShutdown) // requests may be outstanding
			_ = session.Close(time.Second)
		}()
		intersect, err := idle.FindIntersect(&chainsync.MsgFindIntersect{Points: []chain.Point{after}})
		if err != nil {
			return err
		}
		m, err := intersect.Recv()
		if err != nil {
			return err
		}
		found, ok := m.(*chainsync.InitiatorIntersectIntersectFound)
		if !ok {
			return fmt.Errorf("node: the peer lacks our final block %v", after)
		}
		pipe := found.Next.Pipeline()
		return walk(func(_ context.Context, _ p2p.PeerID, _ chain.BlockNo, count int) (headers [][]byte, err error) {
			headers, pipe, err = nextHeaders(pipe, count)
			return headers, err
		})
	})
}

// nextHeaders returns fewer than count headers if the peer's chain ends or is rolled back. The pipeline is then unusable.
func nextHeaders(pipe chainsync.InitiatorIdlePipeline, count int) (headers [][]byte, _ chainsync.InitiatorIdlePipeline, err error) {
	for range count {
		if pipe, err = pipe.RequestNext(); err != nil {
			return nil, chainsync.InitiatorIdlePipeline{}, err
		}
	}
	for range count {
		m, err := pipe.Recv()
		step, ok := m.(*chainsync.InitiatorIdlePipelineRollForward)
		if !ok {
			return headers, chainsync.InitiatorIdlePipeline{}, err
		}
		headers = append(headers, step.Header.Bytes())
		pipe = step.Next
	}
	return headers, pipe, nil
}
