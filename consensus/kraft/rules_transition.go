package kraft

import (
	"slices"
	"time"

	"github.com/synodkit/synod/consensus/rule"
)

// transitionRules move a member between its states, outside of an election's votes.
func transitionRules() []rule.Rule[*server] {
	return []rule.Rule[*server]{
		// An election timeout keeps running, or candidates that cannot win would hold back one that can.
		rule.On("MaybeTransition to a later epoch", func(tx *rule.Tx, s *server, m message) bool {
			return tx.Given("the epoch is later", m.head().Epoch > s.epoch(tx))
		}, func(tx *rule.Tx, s *server, m message) {
			electing := s.is(tx, unattached, prospective, candidate, resigned)
			s.enter(tx, unattached, quorumState{m.head().Epoch, nobody, nobody})
			if !electing {
				s.resetTimeout(tx)
			}
		}).Keep(),

		// This is also AcceptBeginQuorumRequest.
		rule.On("MaybeTransition to follower", func(tx *rule.Tx, s *server, m message) bool {
			return tx.Given("learns of this epoch's leader", m.head().Epoch == s.epoch(tx) && s.isNewLeader(tx, m.head().Leader))
		}, func(tx *rule.Tx, s *server, m message) {
			q := s.quorum.Get(tx)
			q.Leader = m.head().Leader
			s.transition(tx, follower, q)
		}).Keep(),

		// This is also VoterElectionTimeout. An observer looks for the leader instead.
		rule.Upon("VoterFetchTimeout", func(tx *rule.Tx, s *server) bool {
			return tx.Given("has waited for a leader", s.is(tx, unattached, follower, candidate) && s.timeout.Expired(tx))
		}, func(tx *rule.Tx, s *server) {
			if s.log.Electable(tx) {
				s.transition(tx, prospective, s.quorum.Get(tx))
				s.requestVotes(tx)
			} else {
				s.transition(tx, unattached, s.quorum.Get(tx))
			}
		}),

		rule.Upon("ResignedElectionTimeout", func(tx *rule.Tx, s *server) bool {
			return tx.Given("has waited for a successor", s.is(tx, resigned) && s.timeout.Expired(tx))
		}, func(tx *rule.Tx, s *server) {
			s.transition(tx, unattached, quorumState{s.epoch(tx) + 1, nobody, nobody})
		}),

		// The first successor starts an election at once, and the others give it a head start.
		rule.On("EndQuorumEpoch", func(tx *rule.Tx, s *server, m endQuorumEpoch) bool {
			return tx.Given("in this epoch", m.Epoch == s.epoch(tx))
		}, func(tx *rule.Tx, s *server, m endQuorumEpoch) {
			rank := slices.Index(m.Successors, s.self)
			if rank == 0 && s.log.Electable(tx) {
				s.campaign(tx)
				return
			}
			s.transition(tx, follower, quorumState{m.Epoch, s.quorum.Get(tx).VotedFor, tx.From()})
			step := s.setup.Election / 4
			s.timeout.Arm(tx, time.Duration(min(rank+1, 4))*step+s.jitter(step))
		}),
	}
}

// isNewLeader reports whether a message that names p as the leader makes this member its follower. A
// prospective member has given up on its leader, and returns early only if that itself answers.
func (s *server) isNewLeader(tx *rule.Tx, p rule.Peer) bool {
	return p != nobody && p != s.self &&
		(s.quorum.Get(tx).Leader == nobody || s.is(tx, unattached) || s.is(tx, prospective) && p == tx.From())
}

// restart is RestartWithState. A leader must not resume its epoch (KAFKA-10527): it may have lost
// entries that others have fetched, and would write different ones at the same positions.
func (s *server) restart(tx *rule.Tx) {
	switch q := s.quorum.Get(tx); {
	case q.Leader == s.self:
		s.resign(tx, nil)
	case q.Leader == nobody && q.VotedFor == s.self:
		s.transition(tx, candidate, q)
		s.requestVotes(tx)
	default:
		s.standBy(tx)
	}
}

// standBy follows this epoch's leader, or waits for one.
func (s *server) standBy(tx *rule.Tx) {
	if q := s.quorum.Get(tx); q.Leader != nobody {
		s.transition(tx, follower, q)
	} else {
		s.transition(tx, unattached, q)
	}
}
