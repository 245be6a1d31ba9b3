package assure

import (
	"context"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/supervise"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simnet"
)

// counted returns a node's network, whose streams report to the monitor if there is one.
func counted(ctx context.Context, at *simnet.Node, node int) host.Network {
	m := supervise.Of(ctx)
	if m == nil {
		return at
	}
	return countedNode{Node: at, monitor: m, number: node}
}

// countedNode and countedStream embed the concrete types, so that sessions still find their optional methods.
type countedNode struct {
	*simnet.Node
	monitor supervise.Supervisor
	number  int
}

type countedStream struct {
	*simnet.Stream
	monitor  supervise.Supervisor
	from, to int
}

func (n countedNode) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	s, err := n.Node.Open(ctx, peer, protocol)
	if err != nil {
		return nil, err
	}
	return n.count(s, peer), nil
}

func (n countedNode) Accept(ctx context.Context) (p2p.Incoming, error) {
	in, err := n.Node.Accept(ctx)
	if err == nil {
		in.Stream = n.count(in.Stream, in.Peer)
	}
	return in, err
}

func (n countedNode) count(s p2p.Stream, peer p2p.PeerID) p2p.Stream {
	to, _ := nodeOf(peer) // serve has given every node its address
	return &countedStream{Stream: s.(*simnet.Stream), monitor: n.monitor, from: n.number, to: to}
}

func (s *countedStream) Write(p []byte) (int, error) {
	n, err := s.Stream.Write(p)
	s.monitor.Carried(s.from, s.to, n)
	return n, err
}
