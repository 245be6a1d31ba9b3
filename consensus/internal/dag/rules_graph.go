package dag

import (
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// lookahead is for how many rounds beyond its last quorum a replica fetches batches. One that is
// further behind gets them with the decisions.
const lookahead = 4

// ruleReceive holds a header until it can be accepted (BlockManager in Mysticeti, process_header in
// Narwhal).
func ruleReceive() rule.Rule[*State] {
	type received = interface{ Plain() Signed }
	return rule.On("Receive", always[received], func(tx *rule.Tx, s *State, m received) { s.add(tx, m.Plain(), Unknown) })
}

func (s *State) add(tx *rule.Tx, f Signed, state BatchState) {
	v := NewVertex(f)
	v.Oversized = v.Bytes > s.batchBytesMax(v.Round, v.Author)
	if s.OnHeader != nil {
		s.OnHeader(tx, v.Ref)
	}
	if !s.committed.Get(tx).obsolete(v.Ref) && s.Graph(tx).Find(v.Ref) == nil {
		s.setState(tx, v, state)
	}
}

func (s *State) setState(tx *rule.Tx, v Vertex, state BatchState) {
	v.State = state
	s.graph.Set(tx, s.Graph(tx).With(v))
}

// ruleRequestBatch has the host fetch, validate and store a batch (Narwhal's workers).
func ruleRequestBatch() rule.Rule[*State] {
	return rule.For("RequestBatch",
		func(tx *rule.Tx, s *State) []*Vertex {
			return s.near(tx, func(v *Vertex) bool { return v.State == Unknown && s.NeedsBatch(tx, v) && !s.Settled(tx, v) })
		},
		always[*Vertex],
		func(tx *rule.Tx, s *State, v *Vertex) {
			s.setState(tx, *v, Requested)
			request := host.Validate{Token: token(v.Round, v.Author), Body: v.Batch}
			if s.committed.Get(tx).Weighted {
				// The header may understate its size. v.Bytes would not do, since the answer also counts for rivals.
				request.BytesMax = int(s.batchBytesMax(v.Round, v.Author))
			}
			tx.Early(rule.Host, request)
		})
}

// ruleStoreBatch records the host's answer (BlockVerifier in Mysticeti, Narwhal's payload store).
func ruleStoreBatch() rule.Rule[*State] {
	return rule.On("StoreBatch", always[host.Validated], func(tx *rule.Tx, s *State, m host.Validated) {
		for _, v := range s.Graph(tx).Round(m.Token % (1 << roundBits)) {
			switch {
			case v.Batch != m.Body || token(v.Round, v.Author) != m.Token || v.State == Stored:
			case m.Valid && m.Bytes == int(v.Bytes) && (v.Version == 0 || m.Tick == v.Tick):
				s.setState(tx, *v, Stored)
			default:
				s.setState(tx, *v, Refused)
			}
		}
	})
}

// LastNear returns the last round within the lookahead. A member signs nothing for a later one, which
// would move the admission window of its peers.
func (s *State) LastNear(tx *rule.Tx) uint64 {
	return max(s.top.Get(tx), s.committed.Get(tx).Round) + lookahead
}

// near returns the vertices within the lookahead for which ok is true, oldest first.
func (s *State) near(tx *rule.Tx, ok func(*Vertex) bool) (found []*Vertex) {
	for _, l := range s.Graph(tx).below(s.LastNear(tx) + 1) {
		for _, v := range l {
			if ok(v) {
				found = append(found, v)
			}
		}
	}
	return found
}

// Waiting returns the vertices that may be accepted next.
func (s *State) Waiting(tx *rule.Tx) []*Vertex {
	return s.near(tx, func(v *Vertex) bool { return !v.Accepted })
}

// Settled reports whether v has been ordered or never will be. Its batch and its history then no
// longer matter, and peers may have dropped them.
func (s *State) Settled(tx *rule.Tx, v *Vertex) bool { return s.committed.Get(tx).settled(v.Ref) }

// NeedsBatch reports whether v waits for its batch. One that no later decision holds is not even fetched,
// so a member cannot make the others store more than its weight allows. A replica that is behind
// comes to the same view with the first weighted commit, whose own history needed all its batches.
func (s *State) NeedsBatch(tx *rule.Tx, v *Vertex) bool {
	return v.State != Stored && !s.committed.Get(tx).omits(v)
}

// HasHistory reports whether all of v's history that still matters is accepted.
func (s *State) HasHistory(tx *rule.Tx, v *Vertex) bool {
	g, c := s.Graph(tx), s.committed.Get(tx)
	return c.settled(v.Ref) || !slices.ContainsFunc(v.Parents, func(p Ref) bool {
		parent := g.Find(p)
		return (parent == nil || !parent.Accepted) && !c.settled(p)
	})
}

// Accept makes v count.
func (s *State) Accept(tx *rule.Tx, v Vertex) {
	v.Accepted = true
	s.graph.Set(tx, s.Graph(tx).With(v))
	if v.Round > s.top.Get(tx) && s.hasQuorum(tx, v.Round) {
		s.top.Set(tx, v.Round)
	}
}
