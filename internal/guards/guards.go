package guards

import (
	"net/netip"

	"github.com/synodkit/synod/stm"
)

// All is a transport with every guard.
type All[ID ~string] interface {
	reachable
	ranker
	locator[ID]
	retainer[ID]
	needer[ID]
	reserver
	limiter
	streamLimiter
	sharer
	Places
	hooked[ID]
}

type (
	reachable           interface{ Addrs() []string }
	ranker              interface{ Rank(addrs []string) []string }
	needer[ID ~string]  interface{ Needs(peer ID) bool }
	reserver            interface{ Reserves() bool }
	limiter             interface{ LimitReached(tx *stm.Tx) error }
	streamLimiter       interface{ StreamsPeerMax() int }
	sharer              interface{ Shared() bool }
	locator[ID ~string] interface {
		Where(tx *stm.Tx, peer ID) netip.Addr
	}
	retainer[ID ~string] interface {
		RetainFor(owner string, needed, useful []ID)
	}
)

// Places are those that a transport reserves for the addresses from which needed peers have come.
type Places interface {
	Origins(tx *stm.Tx) []string
	Expect(origins []string)
}

// Set is the guards of one transport.
type Set[ID ~string] struct{ transport any }

// Of returns the guards of a p2p.Network.
func Of[ID ~string, Network any](network interface {
	Self() ID
	Transport() Network
},
) Set[ID] {
	return Set[ID]{network.Transport()}
}

// Addrs returns the addresses under which others reach this node, the best first, or nil.
func (s Set[ID]) Addrs() []string {
	if t, ok := s.transport.(reachable); ok {
		return t.Addrs()
	}
	return nil
}

// Ranker returns the function that parses and orders addresses (see governor.Config.Rank), or nil.
func (s Set[ID]) Ranker() func(addrs []string) []string {
	if t, ok := s.transport.(ranker); ok {
		return t.Rank
	}
	return nil
}

// Where returns the address from which a connected peer speaks, or the zero value.
func (s Set[ID]) Where(tx *stm.Tx, peer ID) netip.Addr {
	if t, ok := s.transport.(locator[ID]); ok {
		return t.Where(tx, peer)
	}
	return netip.Addr{}
}

// Retains reports whether RetainFor has an effect, so that a caller can spare itself the lists.
func (s Set[ID]) Retains() bool {
	_, ok := s.transport.(retainer[ID])
	return ok
}

// RetainFor tells the transport which peers matter to an owner, in place of that owner's earlier lists.
func (s Set[ID]) RetainFor(owner string, needed, useful []ID) {
	if t, ok := s.transport.(retainer[ID]); ok {
		t.RetainFor(owner, needed, useful)
	}
}

// Needs reports whether some owner has listed a peer as needed.
func (s Set[ID]) Needs(peer ID) bool {
	t, ok := s.transport.(needer[ID])
	return ok && t.Needs(peer)
}

// Reserves reports whether the transport exempts needed peers from its limits and bans.
func (s Set[ID]) Reserves() bool {
	t, ok := s.transport.(reserver)
	return ok && t.Reserves()
}

// LimitReached says why the transport turns peers away, or returns nil.
func (s Set[ID]) LimitReached(tx *stm.Tx) error {
	if t, ok := s.transport.(limiter); ok {
		return t.LimitReached(tx)
	}
	return nil
}

// StreamsPeerMax returns how many streams may be open with a peer in each direction, or 0 if no limit is known.
func (s Set[ID]) StreamsPeerMax() int {
	if t, ok := s.transport.(streamLimiter); ok {
		return t.StreamsPeerMax()
	}
	return 0
}

// Shared reports whether connections outlive Disconnect.
func (s Set[ID]) Shared() bool {
	t, ok := s.transport.(sharer)
	return ok && t.Shared()
}

// Places returns the reserved places, or nil if the transport has none.
func (s Set[ID]) Places() Places {
	places, _ := s.transport.(Places)
	return places
}

// Parked returns the dropped peers whose connections the transport keeps, or nil if it never does.
func (s Set[ID]) Parked() Parked[ID] {
	if t, ok := s.transport.(hooked[ID]); ok {
		return t.parkedPeers()
	}
	return nil
}
