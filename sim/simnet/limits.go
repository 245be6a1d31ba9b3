package simnet

import (
	"slices"

	"github.com/synodkit/synod/internal/thin"
	"github.com/synodkit/synod/stm"
)

// Handle implements p2p.Network. A node without NodeConfig.Protocols accepts every protocol already.
func (n *Node) Handle(protocols []string) error {
	added := slices.DeleteFunc(slices.Clone(protocols), n.configured)
	if len(added) == 0 { // a needless transaction would change the run of every seed
		return nil
	}
	return n.world.do(func(tx *stm.Tx) error {
		all := slices.Concat(n.handled.Get(tx), added)
		slices.Sort(all)
		n.handled.Set(tx, slices.Compact(all))
		return nil
	})
}

// configured reports whether NodeConfig.Protocols admits a protocol.
func (n *Node) configured(protocol string) bool {
	return n.cfg.Protocols == nil || slices.Contains(n.cfg.Protocols, protocol)
}

// speaks reports whether the node accepts streams of a protocol.
func (n *Node) speaks(tx *stm.Tx, protocol string) bool {
	return n.configured(protocol) || slices.Contains(n.handled.Get(tx), protocol)
}

// full reports whether AcceptMax of the waiting streams have arrived. Those on their way take no room,
// since a node may accept each of them as it arrives.
func (n *Node) full(tx *stm.Tx, waiting []inbound) bool {
	if len(waiting) < n.cfg.AcceptMax {
		return false
	}
	arrived := 0
	for _, in := range waiting {
		if !in.way.clogged(tx) && n.world.reached(tx, in.at) {
			arrived++
		}
	}
	return arrived >= n.cfg.AcceptMax
}

// StreamsPeerMax returns NodeConfig.StreamsPeerMax, or 0 if there is no limit.
func (n *Node) StreamsPeerMax() int { return max(n.cfg.StreamsPeerMax, 0) }

// streamLimit counts one node's ends of the streams that one side of a connection has opened. A nil
// limit admits every stream.
type streamLimit struct {
	max  int
	ends thin.Var[[]*Stream] // immutable slices
}

// newStreamLimit returns the node's limit for one direction of a new connection.
func (n *Node) newStreamLimit() *streamLimit {
	if n.cfg.StreamsPeerMax <= 0 {
		return nil
	}
	return &streamLimit{n.cfg.StreamsPeerMax, stm.NewVar[[]*Stream](nil).Label("simnet.streams")}
}

// admit counts an end, and reports false if there is no room for it.
func (l *streamLimit) admit(tx *stm.Tx, end *Stream) bool {
	if l == nil {
		return true
	}
	open := slices.DeleteFunc(slices.Clone(l.ends.Get(tx)), func(s *Stream) bool { return s.freed(tx) })
	if len(open) >= l.max {
		return false
	}
	l.ends.Set(tx, append(open, end))
	return true
}

// freed reports whether this end has been reset by its owner. As in libp2p, nothing that the peer does frees it.
func (s *Stream) freed(tx *stm.Tx) bool {
	r := s.out.flow.Get(tx).sender
	return r != nil && !r.err.Remote
}
