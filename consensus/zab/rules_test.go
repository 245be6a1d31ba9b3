package zab

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
)

func TestElectionPrefersEpochThenZxidThenNumber(t *testing.T) {
	own := summary{2, at(1, 2)}
	for theirs, wins := range map[summary]bool{{3, at(1, 1)}: true, {2, at(1, 3)}: true, own: true, {1, at(1, 9)}: false, {2, at(1, 1)}: false} {
		require.NoError(t, stored(2, 1, 1).Run(func(m *member) {
			m.Receive(1, notification{1, vote{true, own, 0}, summary{}, true})
			m.Receive(2, notification{1, vote{true, theirs, 2}, theirs, true})
			m.Wait(ruletest.Heartbeat)
			if wins {
				m.Expect(1)
			} else {
				m.Expect(1, elected{1, vote{true, own, 0}})
			}
		}), "%v", theirs)
	}
}

func TestMemberThatNobodyHearsAttractsNoVotes(t *testing.T) {
	require.NoError(t, stored(1, 1).Run(func(m *member) {
		m.Receive(1, notification{Clock: 1})
		m.Wait(10 * ruletest.Election)
		m.Receive(1, notification{Clock: 1})
		m.Expect(1, notification{1, vote{}, summary{1, at(1, 1)}, true})
	}))
}

func TestPromiseHoldsAfterARestart(t *testing.T) {
	require.NoError(t, stored(3).Run(func(m *member) {
		m.Restart()
		discover(m, 2)
		m.Expect(1)
		m.Receive(2, leaderInfo{session{4, 0}})
		discover(m, 3)
		m.Expect(1, ackEpoch{session{3, 0}, summary{CurrentEpoch: 3}, false})
	}))
}

func TestLeaderMakesWayForAHigherAcceptedEpoch(t *testing.T) {
	require.NoError(t, stored(0).Run(func(m *member) {
		establish(m, 1)
		m.Receive(2, followerInfo{7})
		m.ExpectState(roleOf, looking)
		appoint(m)
		m.Receive(1, followerInfo{1})
		m.Expect(1, leaderInfo{session{8, 0}})
	}))
}

func TestTruncIntoAMissedEpochIsRepeated(t *testing.T) {
	require.NoError(t, stored(3, 1, 1, 3).Run(func(m *member) {
		id := discover(m, 5)
		m.Receive(1, trunc{id, at(3, 3), at(2, 2)}, proposal{id, 2, ruletest.Entries(4), 0, 0})
		m.Expect(1, ackEpoch{id, summary{3, at(1, 2)}, true})
		id.Number++
		m.Receive(1, trunc{id, at(1, 2), at(1, 1)}, proposal{id, 1, ruletest.Entries(2, 4), 0, 0})
		m.Expect(1, ack{id, 3, 0})
	}))
}

func TestOtherSessionsAreIgnored(t *testing.T) {
	for _, old := range []session{{1, 1}, {1, 9}, {2, 0}} {
		require.NoError(t, stored(1, 1).Run(func(m *member) {
			id := discover(m, 2)
			m.Receive(1, diff{id, at(1, 1)}, newLeader{id, 1}, upToDate{id, 0})
			m.Receive(1, diff{old, zxid{}}, trunc{old, at(1, 1), zxid{}}, snap{old, at(1, 5)}, newLeader{old, 0}, upToDate{old, 1},
				proposal{old, 1, ruletest.Entries(1), 0, 0}, commit{old, 1}, ping{Session: old, Committed: 1})
			m.Expect(1)
			m.Expect(rule.Host)
			m.Receive(2, followerInfo{2})
			m.Expect(2)
			m.ExpectState(summaryOf, summary{2, at(1, 1)})
		}), "follower, %v", old)
		require.NoError(t, stored(1).Run(func(m *member) {
			establish(m, 2)
			request(m)
			m.Receive(1, ack{old, 1, 0})
			m.Receive(1, ackEpoch{Session: old})
			m.Expect(1)
			m.Receive(2, ackEpoch{Session: session{2, 0}})
			m.Receive(2, ackNewLeader{old})
			m.ExpectState(committed, 0)
		}), "leader, %v", old)
	}
}

func TestLongMessageIsAcknowledgedOnlyInASession(t *testing.T) {
	require.NoError(t, stored(1, 1).Run(func(m *member) {
		id := discover(m, 2)
		m.Receive(1, replog.Arriving{})
		m.Expect(1)
		m.Receive(1, diff{id, at(1, 1)})
		m.Receive(2, replog.Arriving{})
		m.Expect(1)
		m.Receive(1, replog.Arriving{})
		m.Expect(1, ack{id, 1, 0})
	}))
}

func TestLossBeginsANewSession(t *testing.T) {
	id := session{1, 1}
	for _, sign := range []any{proposal{id, 1, ruletest.Entries(1), 0, 0}, ping{Session: id, Sent: 1}, ping{Session: id, UpToDate: true}} {
		require.NoError(t, stored(0).Run(func(m *member) {
			m.Receive(1, diff{discover(m, 1), zxid{}}, sign)
			m.Expect(1, ackEpoch{id, summary{}, true})
		}), "%+v", sign)
	}
}

func TestBroadcastIsBatchedAndPipelined(t *testing.T) {
	id, batch := session{1, 1}, slices.Repeat(ruletest.Entries(1), 50)
	require.NoError(t, stored(0).Run(func(m *member) {
		establish(m, 1)
		m.PauseDisk()
		for _, after := range []uint64{0, 50} {
			m.Receive(rule.Host, slices.Repeat([]any{replog.Propose{}}, 50)...)
			m.Expect(1, proposal{id, after, batch, 0, 0})
		}
		m.Receive(1, ack{id, 100, 0})
		m.Expect(1) // the leader's own copy does not count yet
		m.ResumeDisk()
		m.ExpectState(committed, 100)
	}))
}

func TestWindowGrowsUpToFlightBytes(t *testing.T) {
	require.NoError(t, stored(0).Run(func(m *member) {
		establish(m, 1)
		m.Receive(rule.Host, slices.Repeat([]any{replog.Propose{Data: make([]byte, 4000)}}, 30)...)
		sent := uint64(0)
		for _, want := range []uint64{1, 2, 4, 4} {
			m.Equal(want, len(m.Sent(1)))
			sent += want
			m.Receive(1, ack{session{1, 1}, sent, 0})
		}
	}))
}

func TestObserverGetsOnlyCommittedEntries(t *testing.T) {
	id := session{1, 1}
	require.NoError(t, stored(0).Run(func(m *member) {
		establish(m, 1)
		join(m, 3, 1)
		request(m)
		m.Expect(3)
		m.Receive(1, ack{id, 1, 0})
		m.Expect(1, commit{id, 1})
		m.Expect(3, proposal{id, 0, ruletest.Entries(1), 1, 0})
	}))
}

func TestReconfigNeedsBothQuorums(t *testing.T) {
	id := session{1, 1}
	for _, order := range [][]rule.Peer{{1, 3}, {3, 1}} {
		require.NoError(t, stored(0).Run(func(m *member) {
			establish(m, 1)
			join(m, 3, 1)
			m.Receive(rule.Host, replog.Reconfigure{ID: 1, Voters: []rule.Peer{3}}, replog.Reconfigure{ID: 2, Voters: []rule.Peer{0}})
			m.Receive(order[0], ack{id, 1, 0})
			m.ExpectState(committed, 0)
			m.ExpectState(summaryOf, summary{1, at(1, 1)})
			m.Receive(order[1], ack{id, 1, 0})
			m.ExpectState(roleOf, leading)
			m.Receive(3, ack{id, 2, 0})
			m.ExpectState(committed, 2)
			m.ExpectState(roleOf, looking)
			m.Restart()
			m.ExpectState(func(tx *rule.Tx, s *server) any { return s.history.Config(tx).Voters }, []rule.Peer{3})
		}))
	}
}

func TestSnapshotOfALaterEpochEndsThisOne(t *testing.T) {
	c := stored(0)
	require.NoError(t, c.Run(func(m *member) {
		establish(m, 1)
		m.Receive(rule.Host, replog.Install{Index: 9, Term: 4, CommitTerm: 7, Config: replog.Config{Voters: c.Voters}})
		m.Receive(rule.Host, replog.Install{Index: 8, Term: 3}, replog.Reconfigure{ID: 1, Voters: []rule.Peer{0}})
		m.ExpectState(epochs, []uint64{7, 1})
		m.ExpectState(summaryOf, summary{1, at(4, 9)})
	}))
}

func TestWindowGrowsOverALongRoundTrip(t *testing.T) {
	require.NoError(t, stored(0).Run(func(m *member) {
		establish(m, 1)
		m.Receive(rule.Host, slices.Repeat([]any{replog.Propose{Data: make([]byte, 4000)}}, 30)...)
		sent := 0
		for range 5 {
			sent += len(m.Sent(1))
			m.Wait(8 * ruletest.Heartbeat)
			m.Receive(1, ack{session{1, 1}, uint64(sent), 0})
		}
		m.Equal(4, len(m.Sent(1)))
	}))
}
