package zab

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
)

type schedule = ruletest.Schedule[*server]

func takeLead(s *schedule, leader, follower rule.Peer, only ...string) {
	s.Step("move UpdateLeader", fmt.Sprint([]rule.Peer{leader, follower}))
	s.Exchange(leader, follower, only...)
}

func TestKnownBugs(t *testing.T) {
	for name, bug := range map[string]ruletest.Bug[*server]{
		"ZOOKEEPER-4785: the epoch is stored before the history": {
			Guards: []string{"FollowerProcessNEWLEADER/has the whole history", "LeaderProcessACKEPOCH as a promise/the follower is not ahead"},
			Breaks: "leader p2 lacks entry",
			Schedule: func(s *schedule) {
				takeLead(s, 0, 1)
				s.Step("move propose p0")
				s.Exchange(0, 1)
				takeLead(s, 0, 2, "Info{", "ackEpoch{", "diff{", "newLeader{")
				s.Step("p2 CRASH")
				takeLead(s, 2, 1)
			},
		},
		"issues.md: a follower misses a proposal": {
			Guards: []string{"FollowerProcessPROPOSAL/is the next zxid"}, Breaks: "LocalPrimaryOrder",
			Schedule: func(s *schedule) {
				takeLead(s, 0, 1)
				s.Step("move propose p0")
				s.Step("move propose p0")
				s.Exchange(0, 1, "After:1")
				s.Exchange(0, 1)
			},
		},
		"a deposed leader answers a read": {
			Guards: []string{"host: answer reads/a quorum has confirmed the leader since"}, Breaks: "reads at index 0",
			Schedule: func(s *schedule) {
				takeLead(s, 0, 1)
				takeLead(s, 1, 2)
				s.Step("move propose p1")
				s.Exchange(2, 1)
				s.Step("move read p0")
				s.Exchange(0, 1)
			},
		},
	} {
		require.NoError(t, bug.Check(newSpec(), withOracle(host.Model[*server]{Members: 3, Commands: 2, Reads: 1, Crashes: 1})), name)
	}
}

// ZOOKEEPER-3911: the leader commits on an acknowledgement of a history that is only in memory.
func TestNewLeaderIsAcknowledgedFromDisk(t *testing.T) {
	script := func(m *member) {
		id := discover(m, 2)
		m.PauseDisk()
		m.Receive(1, diff{id, zxid{}}, proposal{id, 0, ruletest.Entries(1), 0, 0}, newLeader{id, 1})
		m.Expect(1)
		m.ResumeDisk()
		m.Expect(1, ackNewLeader{id}, ack{id, 1, 0})
	}
	c := stored(1)
	require.NoError(t, c.Run(script))
	c.Replace = append(c.Replace, rule.On("FollowerProcessNEWLEADER", func(*rule.Tx, *server, newLeader) bool { return true },
		func(tx *rule.Tx, s *server, m newLeader) {
			s.currentEpoch.Set(tx, m.Session.Epoch)
			tx.Early(tx.From(), ackNewLeader{m.Session})
		}))
	require.ErrorContains(t, c.Run(script), "expectation 1: got [zab.ackNewLeader")
}

// The first and third counterexamples of issues.md: between NEWLEADER and its acknowledgement, a
// follower must get each proposal, and afterwards must learn of each commit.
func TestJoiningFollowerMissesNothing(t *testing.T) {
	id := session{1, 1}
	require.NoError(t, stored(0).Run(func(m *member) {
		establish(m, 1)
		m.Receive(2, ackEpoch{Session: session{1, 0}})
		request(m)
		m.Expect(2, proposal{id, 0, ruletest.Entries(1), 0, 0})
		m.Receive(2, ack{id, 1, 0})
		m.ExpectState(committed, 0)
		m.Receive(1, ack{id, 1, 0})
		m.Receive(2, ackNewLeader{id})
		m.Expect(2, upToDate{id, 1})
	}))
}

// The second counterexample of issues.md.
func TestRepeatedProposalIsLoggedOnce(t *testing.T) {
	require.NoError(t, stored(0).Run(func(m *member) {
		id := discover(m, 1)
		p := proposal{id, 0, ruletest.Entries(1), 0, 0}
		m.Receive(1, diff{id, zxid{}}, p, newLeader{id, 1}, p)
		m.Expect(1, ackNewLeader{id}, ack{id, 1, 0})
	}))
}
