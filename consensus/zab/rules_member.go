package zab

import (
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

// memberRules change the voters and the leader. From a reconfig proposal until its activation, every
// phase needs a quorum of the old voters and one of the new. The activation is an entry too, so that
// a member's history alone says which quorums it needs.
func memberRules() []rule.Rule[*server] {
	return []rule.Rule[*server]{
		rule.On("reconfig: propose", func(tx *rule.Tx, s *server, _ replog.Reconfigure) bool {
			return tx.Given("is broadcasting and has room", s.leadsIn(tx, broadcast) && s.requests.HasRoom(tx)) &&
				tx.Given("the last one is over", s.history.ConfigCommitted(tx) && len(s.history.Config(tx).Outgoing) == 0)
		}, func(tx *rule.Tx, s *server, m replog.Reconfigure) {
			s.reconfig.Set(tx, m.ID)
			s.proposeConfig(tx, replog.Config{Voters: m.Voters, Outgoing: s.history.Config(tx).Voters})
		}),

		rule.Upon("reconfig: activate", func(tx *rule.Tx, s *server) bool {
			return tx.Given("leads old and new voters", s.leadsIn(tx, broadcast) && len(s.history.Config(tx).Outgoing) > 0) &&
				tx.Given("both have committed the proposal", s.history.ConfigCommitted(tx))
		}, func(tx *rule.Tx, s *server) { s.proposeConfig(tx, replog.Config{Voters: s.history.Config(tx).Voters}) }),

		rule.Upon("reconfig: step down", func(tx *rule.Tx, s *server) bool {
			return tx.Given("the leader's removal is committed", s.leadsIn(tx, broadcast) && !s.history.Electable(tx))
		}, func(tx *rule.Tx, s *server) { s.look(tx) }),

		rule.Upon("host: hand over", func(tx *rule.Tx, s *server) bool {
			return tx.Given("the successor is ready", s.requests.CanHandOver(tx, s.acked))
		}, func(tx *rule.Tx, s *server) {
			to := s.requests.HandOver(tx)
			tx.Send(to, takeOver{s.sessionOf(tx, to)})
			// The vote credits the successor with the next epoch. Members that are nearer to each other than to
			// the successor therefore cannot elect one of themselves until the vote has timed out.
			next := summary{s.epoch.Get(tx) + 1, s.history.Last(tx)}
			s.become(tx, looking, election, s.clock.Get(tx)+1, vote{true, next, to})
			s.notifyAll(tx)
		}),

		rule.On("host: take over", func(tx *rule.Tx, s *server, m takeOver) bool {
			return tx.Given("in this epoch", s.inEpoch(tx, m.Session))
		}, func(tx *rule.Tx, s *server, _ takeOver) { s.lead(tx, s.clock.Get(tx)+1) }),
	}
}

func (s *server) proposeConfig(tx *rule.Tx, c replog.Config) {
	s.history.Append(tx, replog.Entry{Term: s.epoch.Get(tx), ID: s.reconfig.Get(tx), Config: &c})
}
