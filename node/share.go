package node

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/synodkit/synod/internal/guards"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/governor"
	"github.com/synodkit/synod/p2p/peersharing"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/trace"
)

const (
	learnedBytesMax = 1024            // of an address that the network parses
	shareWait       = 5 * time.Second // half of the time in which an answer is due
)

// discovery finds peers and chooses which of them to follow. Its governor counts a peer only after
// the handshake, and validators are always followed.
type discovery struct {
	cfg     *settings
	alerts  *alerts
	links   *links
	greeter *greeter
	members *members

	private  []p2p.PeerID
	governor *governor.Governor
}

func (d *discovery) newGovernor(ctx context.Context) (*governor.Governor, error) {
	rank := guards.Of(d.cfg.Network).Ranker()
	return governor.New(ctx, governor.Config{
		Targets: d.cfg.Targets, Roots: d.cfg.Dial, Network: greetedNetwork{d.cfg.Network, d.greeter}, Ledger: d.cfg.Peers, Ask: d.ask, Rank: rank,
		RetryMin: d.cfg.RetryMin, RetryMax: d.cfg.RetryMax,
		Tracer: trace.Tracer[governor.Event](func(ctx context.Context, e governor.Event) {
			if e.Do == governor.Dial && e.Err != nil {
				d.alerts.emit(ctx, PeerEvent{Kind: Unreached, Addr: e.Addr, Err: e.Err})
			}
		}),
	})
}

func (d *discovery) Learn(ctx context.Context, addr string) error {
	parses := guards.Of(d.cfg.Network).Ranker() != nil
	if len(addr) > learnedBytesMax || !parses && peersharing.CheckAddr(addr) != nil {
		return nil
	}
	return d.governor.Learn(ctx, "", addr)
}

// ask asks a peer for addresses of others, once it has accepted our handshake, and tells ours.
func (d *discovery) ask(ctx context.Context, peer p2p.PeerID, most int) (addrs []string, err error) {
	mine := guards.Of(d.cfg.Network).Addrs()
	err = d.links.initiate(ctx, peer, peersharing.Protocol(), func(ctx context.Context, c p2p.Conn) error {
		addrs, err = peersharing.Exchange(ctx, c, mine, most)
		return err
	})
	return addrs, err
}

// share answers a peer that asks. It may tell where it is reached itself, and nobody else.
func (d *discovery) share(ctx context.Context, c p2p.Conn) error {
	// Until then the governor does not see the connection, and would take it for one of its own dials.
	greeted := d.greeter.awaitGreeting(ctx, c.Peer, shareWait) == nil
	return peersharing.Answer(ctx, c, func(ctx context.Context, ask *peersharing.MsgAsk) (addrs []string) {
		if greeted && ask.Addr != "" && peersharing.PeerOf(ask.Addr) == c.Peer {
			if err := d.governor.Learn(ctx, c.Peer, ask.Addr); err != nil {
				return nil // ctx has ended, and the session with it
			}
		}
		addrs, _ = stm.Query(ctx, func(tx *stm.Tx) []string {
			all := d.governor.ShareAll(tx, c.Peer, math.MaxInt) // Answer sends as many as were asked for
			return slices.DeleteFunc(all, func(addr string) bool { return !d.mayShare(tx, c.Peer, addr) })
		})
		return addrs
	})
}

// active reports whether a peer is to be followed. Members always are: data is pulled, so the
// blocks and votes of a member that no peer's governor has chosen would reach nobody.
func (d *discovery) active(tx *stm.Tx, peer p2p.PeerID) bool {
	_, member := d.members.keyOf(tx, peer)
	return member || d.governor.Active(tx, peer)
}

func (d *discovery) Known(tx *stm.Tx) []governor.Peer {
	all := d.governor.Peers(tx)
	for i := range all {
		all[i].Active = all[i].Active || all[i].Connected && d.active(tx, all[i].ID)
		all[i].Refused, all[i].Score = d.cfg.Peers.Refused(tx, all[i].ID), d.cfg.Peers.Score(tx, all[i].ID)
		if slices.Contains(d.private, all[i].ID) { // tools give these addresses to new nodes
			all[i].Addr = ""
		}
	}
	return all
}
