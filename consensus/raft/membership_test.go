package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

func TestRemovedLeaderCampaignsUntilItsRemovalIsCommitted(t *testing.T) {
	script(t, 2, members(2), func(c *testCluster, s []*testServer) {
		c.drop = func(_, _ rule.Peer, m any) bool {
			a, _ := m.(appendEntries)
			return len(a.Entries) > 0 && a.Entries[0].Config.Old == 0
		}
		c.spawn(func() { _ = s[0].Change(c.ctx, SetOf(1)) })
		c.wait(50 * time.Millisecond)
		s[0].stop().start()
		c.drop = nil
		c.wait(6 * time.Second)
		s[1].write(1, 1)
	})
}

func TestChangeWaitsForJoinersAndAMajorityOnly(t *testing.T) {
	script(t, 7, members(5), func(c *testCluster, s []*testServer) {
		s[3].stop()
		s[4].stop()
		s[6].stop()
		c.fails(s[0].Change(c.ctx, SetOf(0, 3, 4)), replog.ErrDeclined, replog.ErrUnreachable)
		c.fails(s[0].Change(c.ctx, SetOf(0, 1, 2, 5, 6)), replog.ErrDeclined, replog.ErrUnreachable)
		c.wait(2 * time.Second)
		c.Equal(-1, s[5].leader(), "it no longer hears from the leader")
		s[0].write(1, 1)
		c.NoError(s[0].Change(c.ctx, SetOf(0, 1, 2, 3, 5)))
	})
}

func TestChangeWaitsForASlowJoinerThatMakesProgress(t *testing.T) {
	script(t, 2, members(1), func(c *testCluster, s []*testServer) {
		c.padding, s[1].perByte = 2<<20, 10*time.Microsecond // twenty election timeouts
		s[0].write(25, 1)
		c.NoError(s[0].Change(c.ctx, 0b11))
	})
}

// Server 1 misses the removal of 2, and asks the next server with that number for its vote.
func TestReusedNumberDoesNotVoteInAnOutdatedConfiguration(t *testing.T) {
	config := members(3)
	config.MessageBytes = 1
	script(t, 3, config, func(c *testCluster, s []*testServer) {
		s[1].stop()
		c.NoError(s[0].Change(c.ctx, SetOf(0)))
		s[2].stop().wipe().with(0).start()
		c.drop = func(_, _ rule.Peer, m any) bool { a, _ := m.(appendEntries); return len(a.Entries) > 0 && a.Prev > 0 }
		c.spawn(func() { _ = s[0].Change(c.ctx, SetOf(0, 2)) })
		c.wait(time.Second)
		c.EqualValues(1, query(c, s[2].Applied))
		s[0].stop()
		s[2].stop().start()
		s[1].start()
		c.wait(5 * time.Second)
		c.Equal(-1, s[1].leader())
	})
}

func TestSnapshotKeepsLaterConfigurations(t *testing.T) {
	tx, ss := newWorld(Bounds{Servers: 3}).Machine().Processes()
	s, joint := ss[0], Configuration{New: 0b001, Old: 0b111}
	s.append(tx, Entry{Term: 1}, Entry{Term: 1, Config: &joint}, Entry{Term: 1, Config: &Configuration{New: joint.New}})
	s.install(tx, Snapshot{Index: 1, Term: 1, Config: Configuration{New: joint.Old}})
	s.truncate(tx, 2)
	require.Equal(t, placed{joint, 2}, s.config(tx))
}

func TestTransferReportsWhatHappened(t *testing.T) {
	script(t, 3, members(3), func(c *testCluster, s []*testServer) {
		s[2].stop()
		c.spawn(func() { c.fails(s[0].Transfer(c.ctx, 2), replog.ErrDeclined, replog.ErrUnreachable) })
		c.wait(100 * time.Millisecond)
		s[0].write(1, 1)
		c.fails(s[0].Change(c.ctx, 0b11), replog.ErrDeclined, replog.ErrTransferInProgress)
		c.wait(time.Second)

		c.NoError(s[0].Transfer(c.ctx, 1))
		c.Equal(1, s[1].leader())

		s[2].start()
		c.drop = func(_, _ rule.Peer, m any) bool { _, is := m.(timeoutNow); return is }
		c.fails(s[1].Transfer(c.ctx, 2), replog.ErrUncertain, replog.ErrTransferFailed)
	})
}
