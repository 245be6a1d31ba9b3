package host

import (
	"slices"
	"time"

	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/gate"
)

// stopwatch times the proposals of an epoch for the pacemaker. It leaves out time in which a proposal
// waits for another or for a timeout, so that neither a faulty proposer nor the timeout itself adds to
// the samples of correct ones. The zero value times nothing.
type stopwatch struct {
	pacemaker *pacemaker
	self      int
	round     uint64 // of the rules
	proposals []*timedProposal

	firstWorkRound uint64 // the round of the last block that was no repetition
	byLot          bool   // the proposers of a round compete by lot, as in Algorand
}

type timedProposal struct {
	*gate.Fact
	missedAt time.Time // since when its body is being fetched, or zero
	fetch    time.Duration
	votedAt  map[gate.Citation]time.Time // this replica's votes in its view
}

// see takes each fact that enters the gate.
func (s *stopwatch) see(f *gate.Fact, now time.Time) {
	switch {
	case s.pacemaker == nil:
	case len(f.Signed.Bodies) > 0:
		s.proposals = append(s.proposals, &timedProposal{Fact: f})
	case f.Author == s.self && f.Signed.To == "": // an addressed vote returns only with the next proposal
		for _, p := range s.proposals {
			if p.View == f.View {
				if p.votedAt == nil {
					p.votedAt = map[gate.Citation]time.Time{}
				}
				p.votedAt[f.Citation()] = now
			}
		}
	}
}

// trackFetches notes which fetches have begun, and which have ended or been given up.
func (s *stopwatch) trackFetches(set *bodies.Set, g *gate.Gate, now time.Time) {
	for _, p := range s.proposals {
		switch missing := set.Lacks(firstBody(p.Fact)); {
		case missing && p.missedAt.IsZero():
			p.missedAt = now
		case !missing && !p.missedAt.IsZero():
			p.fetch, p.missedAt = p.fetch+now.Sub(p.missedAt), time.Time{}
			s.pacemaker.observeAtLeast(p.Author, p.fetch)
		}
	}
	s.proposals = slices.DeleteFunc(s.proposals, func(p *timedProposal) bool { return g.Outdated(p.Fact) })
}

// built takes the time in which the application has made a body, and the same without pauses of the process.
func (s *stopwatch) built(b *bodies.Body, took, worked time.Duration) {
	if s.pacemaker == nil {
		return
	}
	if repetition := s.timeWork(b, worked, true); !repetition {
		s.pacemaker.observeBuild(took)
	}
}

// validated is like built for a body that the application has accepted.
func (s *stopwatch) validated(b *bodies.Body, took, worked time.Duration) {
	if s.pacemaker == nil {
		return
	}
	if repetition := s.timeWork(b, worked, s.round >= quickRounds); repetition {
		return
	}
	for _, p := range s.proposals {
		if firstBody(p.Fact) == b.Hash {
			s.pacemaker.observe(p.Author, transferPhase, p.fetch+took)
		}
	}
}

// timeWork passes the work on a body to the pacemaker, and reports whether it repeats a slow block. A
// repetition must stay out of the lasting samples: each would raise their limit, and slow down later heights.
func (s *stopwatch) timeWork(b *bodies.Body, worked time.Duration, trusted bool) (repetition bool) {
	if !s.pacemaker.observeWork(b.Height, worked, trusted) {
		s.firstWorkRound = s.round
		return false
	}
	// Rivals within one round, as under ICC, do not show that a round has been too short. In a lottery,
	// rounds fail because members choose different proposals, so longer ones would only prolong the halt.
	if tooShort := s.round > s.firstWorkRound && !s.byLot; trusted && tooShort {
		s.pacemaker.addRepetition(worked)
	}
	return true
}

// decided takes a decision of the rules.
func (s *stopwatch) decided(d Decide, now time.Time) {
	for _, p := range s.proposals {
		if !slices.Contains(d.Bodies, firstBody(p.Fact)) {
			continue
		}
		for _, cite := range d.Cites {
			if at, voted := p.votedAt[cite.key()]; voted {
				s.pacemaker.observe(p.Author, votingPhase, now.Sub(at))
			}
		}
		p.votedAt = nil
	}
}
