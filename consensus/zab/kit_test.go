package zab

import (
	"testing"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

type (
	member       = ruletest.Member[*server]
	conversation = ruletest.Conversation[*server]
)

func at(epoch, index uint64) zxid { return zxid{Term: epoch, Index: index} }

// stored returns one of three voters, in an epoch and with a history of the given epochs.
func stored(epoch uint64, history ...uint64) conversation {
	return conversation{Protocol: family(), Voters: []rule.Peer{0, 1, 2}, Stored: func(tx *rule.Tx, s *server) {
		s.accepted.Set(tx, promise{epoch, 2})
		s.currentEpoch.Set(tx, epoch)
		s.history.Append(tx, ruletest.Entries(history...)...)
	}}
}

func epochs(tx *rule.Tx, s *server) any {
	return []uint64{s.accepted.Get(tx).Epoch, s.currentEpoch.Get(tx)}
}
func roleOf(tx *rule.Tx, s *server) any    { return s.role.Get(tx) }
func summaryOf(tx *rule.Tx, s *server) any { return s.summary(tx) }
func committed(tx *rule.Tx, s *server) any { return s.history.Committed(tx) }

func appoint(m *member) {
	m.Wait(0) // forgets what was sent
	m.Do(func(tx *rule.Tx, s *server) { s.lead(tx, 1) })
}

// establish makes the member the leader of an epoch, with member 1 as its follower.
func establish(m *member, epoch uint64) {
	appoint(m)
	join(m, 1, epoch)
}

func join(m *member, p rule.Peer, epoch uint64) {
	m.Receive(p, followerInfo{epoch - 1})
	m.Receive(p, ackEpoch{session{epoch, 0}, summary{}, true})
	m.Receive(p, ackNewLeader{session{epoch, 1}})
}

// discover makes the member accept an epoch of member 1, and returns the session that comes next.
func discover(m *member, epoch uint64) session {
	m.Receive(1, elected{1, vote{Cast: true, Leader: 1}})
	m.Receive(1, leaderInfo{session{epoch, 0}})
	return session{epoch, 1}
}

// request proposes an entry that equals those of ruletest.Entries.
func request(m *member) { m.Receive(rule.Host, replog.Propose{}) }
