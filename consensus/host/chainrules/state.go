package chainrules

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// State is one replica's state in one epoch.
type State struct {
	Epoch host.Epoch

	View      *rule.Var[uint64] // durable; change it with Enter
	Final     *rule.Var[Block]  // the last decided block
	Draft     *rule.Var[Block]  // the last own proposal, without its body
	Candidate *rule.Var[Block]  // the last proposal that the application was asked about
	Timer     *rule.Timer       // of the view; unarmed while there is no work

	Proposals, Notarizes, Finalizes *rule.Pool[uint64, Block] // the last two may be one
	Nullifies                       *rule.Pool[uint64, struct{}]

	// The weights of the Config in this epoch.
	NotarizeQuorum, FinalizeQuorum, NullifyQuorum uint64

	protocol *protocol
	floors   []func(tx *rule.Tx, view uint64) // of all pools
}

func (p *protocol) newState(space *rule.Space, e host.Epoch) *State {
	s := &State{
		Epoch: e, protocol: p,
		NotarizeQuorum: p.Notarize.in(e, "Notarize"), FinalizeQuorum: p.Finalize.in(e, "Finalize"), NullifyQuorum: p.Nullify.in(e, "Nullify"),

		View:      rule.Durable(space, "view", uint64(1)),
		Final:     rule.Volatile(space, "final", Block{Height: e.First - 1}),
		Draft:     rule.Volatile(space, "draft", Block{}),
		Candidate: rule.Volatile(space, "candidate", Block{}),
		Timer:     space.Timer("timer"),
	}
	s.Proposals, s.Notarizes = NewPool(space, s, p.propose), NewPool(space, s, p.notarize)
	s.Finalizes = s.Notarizes
	if p.finalize != p.notarize {
		s.Finalizes = NewPool(space, s, p.finalize)
	}
	s.Nullifies = NewPool(space, s, p.nullify)
	return s
}

// NewPool declares a pool whose slots are views, and which [Prune] prunes.
func NewPool[V comparable](space *rule.Space, s *State, kind *host.FactKind[uint64, V]) *rule.Pool[uint64, V] {
	pool := kind.Pool(space, s.Epoch)
	s.floors = append(s.floors, pool.Floor)
	return pool
}

// MaySign reports whether the replica is a voting member and has signed nothing in a slot.
func MaySign[S, V comparable](tx *rule.Tx, e host.Epoch, pool *rule.Pool[S, V], slot S) bool {
	_, signed := pool.Own(tx, slot)
	return e.Voting() && !signed
}

// Leader returns the member that proposes in a view.
func (s *State) Leader(view uint64) rule.Peer { return s.protocol.leader(s.Epoch, view) }

// Notarized is a domain for rule.For: the final block and the notarized ones of later views, newest first.
func Notarized(tx *rule.Tx, s *State) (blocks []Block) {
	final := s.Final.Get(tx)
	for view := s.View.Get(tx) + s.Epoch.Window; view > final.View; view-- {
		blocks = append(blocks, s.Notarizes.Quorums(tx, view, s.NotarizeQuorum)...)
	}
	return append(blocks, final)
}

// leaderProposals is a domain for rule.For: the leader's proposals in the current view.
func leaderProposals(tx *rule.Tx, s *State) []Block {
	view := s.View.Get(tx)
	return s.Proposals.By(tx, s.Leader(view), view)
}

// Parent returns b's parent, if that is notarized or final and b is a well-formed child of it.
func (s *State) Parent(tx *rule.Tx, b Block) (Block, bool) {
	for _, p := range append(s.Notarizes.Quorums(tx, b.ParentView, s.NotarizeQuorum), s.Final.Get(tx)) {
		if p.View == b.ParentView && p.Child(b.View, b.Body) == b {
			return p, true
		}
	}
	return Block{}, false
}

// Path returns the undecided blocks up to b, oldest first. It returns nil unless notarized blocks
// connect b to the final one.
func (s *State) Path(tx *rule.Tx, b Block) []Block {
	final := s.Final.Get(tx)
	if b.View <= final.View {
		return nil
	}
	path := Ancestry(tx, b, s.Parent, func(b Block) bool { return b.View <= final.View })
	if path == nil || path[0] != final {
		return nil
	}
	return path[1:]
}

// Nullified reports whether a quorum has given up on a view.
func (s *State) Nullified(tx *rule.Tx, view uint64) bool {
	return s.Nullifies.WeightAny(tx, view) >= s.NullifyQuorum
}

// NullifiedBetween reports whether from is below to, and each view strictly between them is nullified.
func (s *State) NullifiedBetween(tx *rule.Tx, from, to uint64) bool {
	for view := from + 1; view < to; view++ {
		if !s.Nullified(tx, view) {
			return false
		}
	}
	return from < to
}
