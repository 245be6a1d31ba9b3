package zab

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
)

// These conversations restate those of ZooKeeper's Zab1_0Test.java that the comments name.

// testNormalRun and testLeaderBehind.
func TestLeaderRun(t *testing.T) {
	for _, theirs := range []uint64{0, 20} {
		epoch := theirs + 1
		require.NoError(t, stored(0).Run(func(m *member) {
			appoint(m)
			m.Receive(1, followerInfo{theirs})
			m.Expect(1, leaderInfo{session{epoch, 0}})
			m.ExpectState(epochs, []uint64{epoch, 0})
			m.Receive(1, ackEpoch{session{epoch, 0}, summary{}, true})
			id := session{epoch, 1}
			m.Expect(1, diff{id, zxid{}}, newLeader{id, 0})
			m.ExpectState(epochs, []uint64{epoch, epoch})
			request(m)
			m.Expect(rule.Host, replog.Declined{Cause: replog.ErrNotLeader})
			m.Receive(1, ackNewLeader{id})
			m.Expect(1, upToDate{id, 0})
			m.Expect(rule.Host, replog.Leadership{Term: epoch, Known: true})
		}))
	}
}

// testAbandonBeforeACKEpoch, and acknowledgements that are no promises.
func TestEpochIsNotUsedWithoutPromises(t *testing.T) {
	for name, answers := range map[string][]any{
		"silence":            nil,
		"promised elsewhere": {ackEpoch{session{3, 0}, summary{}, false}},
		"an older epoch":     {ackEpoch{session{2, 0}, summary{}, true}},
		"a later zxid":       {ackEpoch{session{3, 0}, summary{2, at(1, 2)}, true}},
	} {
		require.NoError(t, stored(2, 1).Run(func(m *member) {
			appoint(m)
			m.Receive(1, followerInfo{})
			m.Receive(1, answers...)
			m.Wait(initLimit * ruletest.Election)
			m.ExpectState(epochs, []uint64{3, 2})
			m.ExpectState(roleOf, looking)
		}), name)
	}
}

// testTxnTimeout.
func TestLeaderGivesUpWithoutAcknowledgements(t *testing.T) {
	require.NoError(t, stored(0).Run(func(m *member) {
		establish(m, 1)
		request(m)
		m.Wait(3 * ruletest.Election)
		m.Expect(rule.Host, replog.Leadership{Term: 1})
		m.ExpectState(roleOf, looking)
	}))
}

// testUnnecessarySnap, and the other choices of LeaderSyncFollower.
func TestChoiceOfSynchronization(t *testing.T) {
	id := session{5, 1}
	rest, end := proposal{id, 3, ruletest.Entries(3), 4, 0}, newLeader{id, 4}
	for last, want := range map[zxid][]any{
		at(3, 4): {diff{id, at(3, 4)}, end},
		at(1, 3): {diff{id, at(1, 3)}, rest, end},
		at(1, 2): {diff{id, at(1, 2)}, proposal{id, 2, ruletest.Entries(1, 3), 4, 0}, end},
		at(3, 6): {trunc{id, at(3, 6), at(3, 4)}, end},
		at(2, 4): {trunc{id, at(2, 4), at(1, 3)}, rest, end},
		at(1, 1): {snap{id, at(1, 2)}},
	} {
		c := stored(4, 1, 1, 1, 3)
		require.NoError(t, c.Run(func(m *member) {
			establish(m, 5)
			m.Receive(rule.Host, replog.Compact{Index: 4, Term: 3, Keep: 2, Config: replog.Config{Voters: c.Voters}})
			m.Receive(2, ackEpoch{session{5, 0}, summary{last.Term, last}, true})
			m.Expect(2, want...)
		}), "last zxid %v", last)
	}
}

// testNormalFollowerRun and testNormalObserverRun.
func TestLearnerRunWithSnap(t *testing.T) {
	for _, voters := range [][]rule.Peer{{0, 1, 2}, {1, 2, 3}} {
		require.NoError(t, conversation{Protocol: family(), Voters: voters}.Run(func(m *member) {
			id := discover(m, 1)
			m.Expect(1, ackEpoch{session{1, 0}, summary{}, true})
			m.Receive(1, snap{id, at(1, 7)})
			m.Expect(rule.Host, replog.FetchSnapshot{From: 1, Index: 7})
			m.Receive(rule.Host, replog.Install{Index: 7, Term: 1, CommitTerm: 1, Config: replog.Config{Voters: voters}})
			m.Expect(1, ackEpoch{id, summary{0, at(1, 7)}, true})
			id.Number++
			m.Receive(1, diff{id, at(1, 7)}, newLeader{id, 7})
			m.Expect(1, ackNewLeader{id})
			m.Receive(1, upToDate{id, 7}, proposal{id, 7, ruletest.Entries(1), 7, 0})
			m.Expect(1, ack{id, 8, 0})
			m.ExpectState(committed, 7)
			m.Receive(1, commit{id, 8})
			m.Expect(rule.Host, replog.Committed{First: 8, Entries: ruletest.Entries(1)})
			m.Receive(1, proposal{id, 8, ruletest.Entries(1), 9, 0})
			m.ExpectState(committed, 9)
			m.Restart()
			m.ExpectState(summaryOf, summary{1, at(1, 9)})
		}))
	}
}

// testNormalFollowerRunWithDiff, with a power loss after each message.
func TestFollowerRunWithDiff(t *testing.T) {
	id := session{2, 1}
	messages := []any{diff{id, at(1, 1)}, proposal{id, 1, ruletest.Entries(1), 2, 0}, newLeader{id, 2}, upToDate{id, 2}}
	for i, want := range []summary{{1, at(1, 1)}, {1, at(1, 2)}, {2, at(1, 2)}, {2, at(1, 2)}} {
		require.NoError(t, stored(1, 1).Run(func(m *member) {
			discover(m, 2)
			m.Receive(1, messages[:i+1]...)
			m.ExpectState(committed, []int{0, 0, 0, 2}[i])
			m.Restart()
			m.ExpectState(summaryOf, want)
			m.ExpectState(epochs, []uint64{2, want.CurrentEpoch})
		}), "after %T", messages[i])
	}
}
