package simnet

import (
	"slices"

	"github.com/synodkit/synod/internal/thin"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// The codes with which libp2p refuses a stream.
const (
	codeNoProtocol p2p.Code = 0x1001
	codeLimit      p2p.Code = 0x1002
)

// speaks reports whether the node accepts streams of a protocol.
func (n *Node) speaks(protocol string) bool {
	return n.cfg.Protocols == nil || slices.Contains(n.cfg.Protocols, protocol)
}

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
