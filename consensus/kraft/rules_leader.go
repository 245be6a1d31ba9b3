package kraft

import (
	"cmp"
	"slices"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

// appendRules extend the leader's log and commit it.
func appendRules() []rule.Rule[*server] {
	return []rule.Rule[*server]{
		rule.On("HandleClientRequest", func(tx *rule.Tx, s *server, _ replog.Propose) bool {
			return tx.Given("leads and has room", s.is(tx, leader) && s.requests.HasRoom(tx))
		}, func(tx *rule.Tx, s *server, m replog.Propose) {
			s.log.Append(tx, replog.Entry{Term: s.epoch(tx), ID: m.ID, Data: m.Data})
		}),

		// This is also AcceptRemoveVoterRequest. The host changes one voter at a time.
		rule.On("AcceptAddVoterRequest", func(tx *rule.Tx, s *server, _ replog.Reconfigure) bool {
			return tx.Given("leads and has room", s.is(tx, leader) && s.requests.HasRoom(tx)) &&
				tx.Given("no change is pending", s.log.ConfigCommitted(tx)) &&
				tx.Given("has committed in this epoch", s.log.Committed(tx) > s.epochStart.Get(tx))
		}, func(tx *rule.Tx, s *server, m replog.Reconfigure) {
			s.log.Append(tx, replog.Entry{Term: s.epoch(tx), ID: m.ID, Config: &replog.Config{Voters: m.Voters}})
			s.resetTimeout(tx)
		}),

		// A majority that has only reached the start of the epoch could still elect a leader with
		// other entries (KAFKA-12619).
		rule.Upon("AdvanceHwm", func(tx *rule.Tx, s *server) bool {
			return tx.Given("a majority has fetched more", s.is(tx, leader) && s.replicated(tx) > s.log.Committed(tx)) &&
				tx.Given("it is past the start of the epoch", s.replicated(tx) > s.epochStart.Get(tx))
		}, func(tx *rule.Tx, s *server) { s.log.Commit(tx, s.replicated(tx)) }),
	}
}

// replicated returns the last offset that a majority has on disk.
func (s *server) replicated(tx *rule.Tx) uint64 {
	return s.log.Agreed(tx, s.log.Synced(tx), func(p rule.Peer) uint64 { return s.endOffset(tx, p) })
}

// quorumRules keep a leader in touch with its voters, and end its epoch.
func quorumRules() []rule.Rule[*server] {
	return []rule.Rule[*server]{
		rule.Upon("ResendBeginQuorumEpochRequest", func(tx *rule.Tx, s *server) bool {
			return tx.Given("is due", s.is(tx, leader) && s.retry.Expired(tx))
		}, func(tx *rule.Tx, s *server) {
			s.resetRetry(tx)
			for _, p := range s.log.Others(tx) {
				r := s.replicas.Get(tx, p)
				if !r.Fetched {
					s.send(tx, p, beginQuorumEpoch{s.header(tx)})
				}
				r.Fetched = false
				s.replicas.Set(tx, p, r)
			}
		}),

		rule.On("AcceptBeginQuorumRequest fenced", func(tx *rule.Tx, s *server, m beginQuorumEpoch) bool {
			return tx.Given("the epoch is over", m.Epoch < s.epoch(tx))
		}, func(tx *rule.Tx, s *server, _ beginQuorumEpoch) { tx.Send(tx.From(), rejection{s.header(tx)}) }),

		// Without this, a leader that is cut off would keep its clients, and the followers that it
		// still reaches would refuse all pre-votes (KAFKA-15489).
		rule.Upon("CheckQuorumResign", func(tx *rule.Tx, s *server) bool {
			return tx.Given("no majority fetches", s.is(tx, leader) && !s.onlyVoter(tx) && s.timeout.Expired(tx))
		}, func(tx *rule.Tx, s *server) { s.resign(tx, s.successors(tx, nobody)) }),

		rule.Upon("AdvanceHwmAndResign", func(tx *rule.Tx, s *server) bool {
			return tx.Given("the leader's removal is committed", s.is(tx, leader) && !s.log.Electable(tx))
		}, func(tx *rule.Tx, s *server) { s.resign(tx, s.successors(tx, nobody)) }),

		rule.Upon("host: hand over", func(tx *rule.Tx, s *server) bool {
			return tx.Given("the successor is ready", s.requests.CanHandOver(tx, s.endOffset))
		}, func(tx *rule.Tx, s *server) { s.resign(tx, s.successors(tx, s.requests.HandOver(tx))) }),

		rule.Upon("host: report progress", func(tx *rule.Tx, s *server) bool {
			return tx.Given("is due", s.is(tx, leader) && s.report.Expired(tx))
		}, func(tx *rule.Tx, s *server) {
			s.report.Arm(tx, s.setup.NextHeartbeat(tx))
			s.requests.ReportProgress(tx, s.endOffset)
		}),
	}
}

// successors returns the other voters by falling end offset, after first unless that is nobody.
func (s *server) successors(tx *rule.Tx, first rule.Peer) []rule.Peer {
	voters := slices.DeleteFunc(slices.Clone(s.log.Config(tx).Voters), func(p rule.Peer) bool { return p == s.self || p == first })
	slices.SortStableFunc(voters, func(a, b rule.Peer) int { return cmp.Compare(s.endOffset(tx, b), s.endOffset(tx, a)) })
	if first != nobody {
		voters = slices.Insert(voters, 0, first)
	}
	return voters
}

func (s *server) resign(tx *rule.Tx, successors []rule.Peer) {
	s.transition(tx, resigned, s.quorum.Get(tx))
	tx.Send(rule.All, endQuorumEpoch{s.header(tx), successors})
}

// send sends as the leader. Once its election is on its disk, entries leave while it writes them.
func (s *server) send(tx *rule.Tx, to rule.Peer, m message) {
	if s.log.Synced(tx) > s.epochStart.Get(tx) {
		tx.Early(to, m)
	} else {
		tx.Send(to, m)
	}
}
