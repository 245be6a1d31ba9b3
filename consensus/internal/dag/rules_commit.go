package dag

import (
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// ruleCommit orders the longest decided prefix of the slots, a round at a time (try_commit and
// Linearizer in Mysticeti, process_certificate in Narwhal). The host waits for the certificate.
func ruleCommit() rule.Rule[*State] {
	return rule.Upon("Commit",
		func(tx *rule.Tx, s *State) bool {
			return tx.Given("next round decided", s.nextLeaders(tx, false) != nil)
		},
		func(tx *rule.Tx, s *State) {
			if leaders := s.nextLeaders(tx, false); leaders != nil {
				c, batches := s.committed.Get(tx).Next(s.Committee, s.Graph(tx), leaders, s.Depth)
				proof, vote := s.proof(c)
				s.moveTo(tx, c)
				if s.Epoch.Voting() {
					s.commitVotes.Say(tx, vote, struct{}{})
				}
				tx.Early(rule.Host, host.Decide{Height: c.Height, Bodies: batches, Proof: proof, Cites: []host.Citation{s.commitVote.Cite(vote, struct{}{})}})
			}
		})
}

// ruleVoteEarly sends the commit vote along with the vertex that supports the leaders, so that the
// certificate costs no message delay. The originals have no such rule; see the package comment.
func ruleVoteEarly() rule.Rule[*State] {
	return rule.Upon("VoteEarly",
		func(tx *rule.Tx, s *State) bool {
			return tx.Given("once", s.Epoch.Voting() && s.expected.Get(tx).Height <= s.committed.Get(tx).Height) &&
				tx.Given("supports the next leaders", s.nextLeaders(tx, true) != nil)
		},
		func(tx *rule.Tx, s *State) {
			if leaders := s.nextLeaders(tx, true); leaders != nil {
				c, _ := s.committed.Get(tx).Next(s.Committee, s.Graph(tx), leaders, s.Depth)
				_, vote := s.proof(c)
				s.expected.Set(tx, c)
				s.commitVotes.Say(tx, vote, struct{}{})
			}
		})
}

// ruleLearn resumes from a decision that the host has verified (recover_state in Mysticeti).
func ruleLearn() rule.Rule[*State] {
	return rule.On("Learn",
		func(tx *rule.Tx, s *State, m host.Learned) bool {
			return tx.Given("not committed", m.Height > s.committed.Get(tx).Height)
		},
		func(tx *rule.Tx, s *State, m host.Learned) {
			if c, err := s.CommitOf(m.Decide); err == nil {
				s.moveTo(tx, c)
			}
		})
}

func (s *State) moveTo(tx *rule.Tx, c Commit) {
	s.committed.Set(tx, c)
	s.unapplied.Set(tx, append(slices.Clip(s.unapplied.Get(tx)), c))
	s.graph.Set(tx, s.Graph(tx).After(c))
	old, _ := searchVerdict(s.verdicts.Get(tx), Slot{Round: c.Horizon})
	s.verdicts.Set(tx, s.verdicts.Get(tx)[old:])
}

// rulePrune lets the host forget the messages that a logged decision replaces (Narwhal's garbage
// collector). Until then, peers and the next start need them to reach that decision.
func rulePrune() rule.Rule[*State] {
	return rule.On("Prune", always[host.Applied], func(tx *rule.Tx, s *State, m host.Applied) {
		commits := s.unapplied.Get(tx)
		if i := slices.IndexFunc(commits, func(c Commit) bool { return c.Height == m.Height }); i >= 0 {
			s.unapplied.Set(tx, commits[i+1:])
			s.prune(tx, commits[i])
		}
	})
}

func (s *State) prune(tx *rule.Tx, c Commit) {
	s.commitVotes.Floor(tx, CommitVote{Round: c.Round + 1})
	s.headers.Floor(tx, c.floor())
	if s.OnPrune != nil {
		s.OnPrune(tx, c.floor())
	}
}
