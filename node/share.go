package node

import (
	"context"
	"time"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/governor"
	"github.com/synodkit/synod/p2p/peersharing"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/trace"
)

// reachable is what a Network may offer besides: the addresses under which others reach this node, the best first.
type reachable interface{ Addrs() []string }

// ranker is a Network that parses and orders addresses: see governor.Config.Rank.
type ranker interface{ Rank(addrs []string) []string }

const (
	learnedBytesMax = 1024            // of an address that a ranker parses
	shareWait       = 5 * time.Second // half of the time in which an answer is due
)

func (n *Node[S, X]) newGovernor(ctx context.Context) (*governor.Governor, error) {
	var rank func([]string) []string
	if network, ok := n.cfg.Network.(ranker); ok {
		rank = network.Rank
	}
	return governor.New(ctx, governor.Config{
		Targets: n.cfg.Targets, Roots: n.cfg.Dial, Network: greetedNetwork[S, X]{n.cfg.Network, n}, Ledger: n.cfg.Peers, Ask: n.ask, Rank: rank,
		RetryMin: n.cfg.RetryMin, RetryMax: n.cfg.RetryMax,
		Tracer: trace.Tracer[governor.Event](func(ctx context.Context, e governor.Event) {
			if e.Do == governor.Dial && e.Err != nil {
				n.emit(ctx, PeerEvent{Kind: Unreached, Addr: e.Addr, Err: e.Err})
			}
		}),
	})
}

// Learn takes an address that somebody else has found, such as package p2p/mdns. Nobody vouches for it, so that all of these together fill a quarter of what is known
// at most, and replace no other. Config.Targets must ask for more peers than Config.Dial has; what has not the form of an address is left out.
func (n *Node[S, X]) Learn(ctx context.Context, addr string) error {
	_, parses := n.cfg.Network.(ranker)
	if len(addr) > learnedBytesMax || !parses && peersharing.CheckAddr(addr) != nil {
		return nil
	}
	return n.governor.Learn(ctx, "", addr)
}

// ask asks a peer for addresses of others, once it has accepted our handshake, and tells ours.
func (n *Node[S, X]) ask(ctx context.Context, peer p2p.PeerID, most int) (addrs []string, err error) {
	several, err := stm.Query(ctx, func(tx *stm.Tx) bool { return n.keepsSeveralAddrs(tx, peer) })
	if err != nil {
		return nil, err
	}
	var mine []string
	if at, ok := n.cfg.Network.(reachable); ok {
		mine = at.Addrs()
	}
	if !several {
		mine = mine[:min(len(mine), 1)]
	}
	err = n.initiate(ctx, peer, peersharing.Protocol(), func(ctx context.Context, c p2p.Conn) error {
		addrs, err = peersharing.Exchange(ctx, c, mine, most)
		return err
	})
	return addrs, err
}

// share answers a peer that asks. It may tell where it is reached itself, and nobody else.
func (n *Node[S, X]) share(ctx context.Context, c p2p.Conn) error {
	// Until then the governor does not see the connection, and would take it for one of its own dials.
	greeted := n.awaitGreeting(ctx, c.Peer, shareWait) == nil
	return peersharing.Answer(ctx, c, func(ctx context.Context, ask *peersharing.MsgAsk) (addrs []string) {
		if greeted && ask.Addr != "" && peersharing.PeerOf(ask.Addr) == c.Peer {
			if err := n.governor.Learn(ctx, c.Peer, ask.Addr); err != nil {
				return nil // ctx has ended, and the session with it
			}
		}
		addrs, _ = stm.Query(ctx, func(tx *stm.Tx) []string {
			if n.keepsSeveralAddrs(tx, c.Peer) {
				return n.governor.ShareAll(tx, c.Peer, int(ask.Most))
			}
			return n.governor.Share(tx, c.Peer, int(ask.Most))
		})
		return addrs
	})
}

// keepsSeveralAddrs reports whether a peer keeps more than one address per node. An older peer would
// keep any one of several, not the best.
func (n *Node[S, X]) keepsSeveralAddrs(tx *stm.Tx, peer p2p.PeerID) bool {
	return n.greetingOf(tx, peer).version >= versionMembers
}
