package libp2p

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/synodkit/synod/internal/guards"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

type parkedHook = guards.Hook[p2p.PeerID]

// parked lists the open connections of a shared host that have no link, because their peer was
// dropped, was refused or has failed a probe. It implements guards.Parked.
type parked struct {
	net   *Network
	conns *stm.Var[[]parkedConn] // immutable slices
}

type parkedConn struct {
	conn       network.Conn
	peer       p2p.PeerID
	dismissals int // calls of Disconnect that have not been excused
}

func newParked(n *Network) *parked {
	return &parked{n, stm.NewVar[[]parkedConn](nil).Label("libp2p.parked")}
}

// add enters the connection of a link that has ended or was never used.
func (p *parked) add(tx *stm.Tx, l *link) {
	conns := p.conns.Get(tx)
	if !slices.ContainsFunc(conns, func(c parkedConn) bool { return c.conn == l.conn }) {
		p.conns.Set(tx, append(slices.Clip(conns), parkedConn{conn: l.conn, peer: l.peer}))
	}
}

// remove forgets a connection that has closed or has got a link.
func (p *parked) remove(tx *stm.Tx, conn network.Conn) {
	conns := p.conns.Get(tx)
	if i := slices.IndexFunc(conns, func(c parkedConn) bool { return c.conn == conn }); i >= 0 {
		p.conns.Set(tx, slices.Delete(slices.Clone(conns), i, i+1))
	}
}

// recount changes the dismissals of a peer's connections.
func (p *parked) recount(tx *stm.Tx, id p2p.PeerID, change func(int) int) {
	conns := slices.Clone(p.conns.Get(tx))
	for i, c := range conns {
		if c.peer == id {
			conns[i].dismissals = change(c.dismissals)
		}
	}
	if !slices.Equal(conns, p.conns.Get(tx)) {
		p.conns.Set(tx, conns)
	}
}

// dismiss records a call of Disconnect. It also counts for a peer that is absent already.
func (p *parked) dismiss(tx *stm.Tx, id p2p.PeerID, links []*link) {
	for _, l := range links {
		p.add(tx, l)
	}
	p.recount(tx, canonicalID(id), func(n int) int { return n + 1 })
}

// resume records a new link, which ends the effect of earlier calls of Disconnect.
func (p *parked) resume(tx *stm.Tx, l *link) {
	p.remove(tx, l.conn)
	p.recount(tx, l.peer, func(int) int { return 0 })
}

func (p *parked) dismissed(tx *stm.Tx, id p2p.PeerID) bool {
	return slices.ContainsFunc(p.conns.Get(tx), func(c parkedConn) bool { return c.peer == id && c.dismissals > 0 })
}

// Absent implements guards.Parked.
func (p *parked) Absent(tx *stm.Tx) (peers []p2p.PeerID) {
	for _, c := range p.conns.Get(tx) {
		if len(p.net.table.Get(tx)[c.peer]) == 0 && !p.dismissed(tx, c.peer) {
			peers = append(peers, c.peer)
		}
	}
	return peers
}

// Excuse implements guards.Parked.
func (p *parked) Excuse(id p2p.PeerID) {
	_ = do(func(tx *stm.Tx) { p.recount(tx, canonicalID(id), func(n int) int { return max(n-1, 0) }) })
}

// Readmit implements guards.Parked.
func (p *parked) Readmit(ctx context.Context, id p2p.PeerID) {
	decoded, err := peer.Decode(string(id))
	if err != nil || p.net.cfg.Refuse(id) {
		return
	}
	// A Disconnect between the answer and the new link would otherwise be lost.
	p.net.reattach(ctx, decoded, func(tx *stm.Tx) bool { return !p.dismissed(tx, id) })
}
