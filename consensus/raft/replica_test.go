package raft

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestEachCauseHasItsError(t *testing.T) {
	script(t, 3, members(3), func(c *testCluster, s []*testServer) {
		c.fails(s[1].Read(c.ctx), replog.ErrDeclined, replog.ErrNotLeader)
		c.ErrorContains(s[1].propose(1), "not the leader: the leader is 0")
		c.fails(s[0].propose(32<<10+1), replog.ErrDeclined, replog.ErrTooLarge)
		c.fails(s[0].Change(c.ctx, 0), replog.ErrDeclined, replog.ErrInvalidTarget)
		for _, to := range []rule.Peer{0, 3, rule.Host} {
			c.fails(s[0].Transfer(c.ctx, to), replog.ErrDeclined, replog.ErrInvalidTarget)
		}
		c.Empty(query(c, func(tx *stm.Tx) []any { return s[0].core.Take(tx, ServersMax) }))

		canceled, cancel := env.WithCancel(c.ctx)
		cancel()
		c.ErrorIs(s[0].Propose(canceled, []byte("x")), context.Canceled)
		c.spawn(func() { _ = s[0].Change(c.ctx, 0b1111) })
		c.wait(time.Second)
		c.Zero(s[0].sum)
		c.fails(s[0].Transfer(c.ctx, 1), replog.ErrDeclined, replog.ErrChangeInProgress)

		c.drop = func(rule.Peer, rule.Peer, any) bool { return true }
		for range uncommittedMax {
			c.NoError(stm.Do(c.ctx, func(tx *stm.Tx) error { return s[0].core.Offer(tx, rule.Host, replog.Propose{ID: 1}) }))
		}
		c.fails(s[0].propose(1), replog.ErrDeclined, replog.ErrBusy)
	})
}

func TestCallsAfterRunHasEnded(t *testing.T) {
	script(t, 1, members(1), func(c *testCluster, all []*testServer) {
		s := all[0]
		stopped := func(cause error) {
			for _, err := range []error{s.propose(1), s.Read(c.ctx), s.Change(c.ctx, 1), s.Transfer(c.ctx, 1)} {
				c.fails(err, host.ErrStopped, cause)
			}
			c.Equal(-1, s.leader())
		}
		applied := query(c, s.Applied)
		s.fail = errors.New("broken state machine")
		stopped(s.fail)
		c.Equal(applied, query(c, s.Applied))

		s.config.Cluster = []byte("another")
		s.stop().start()
		stopped(rule.ErrIdentity)
	})
}

func TestStalledLeaderGivesWay(t *testing.T) {
	for _, clients := range []int{1, 100} { // with many, the rules themselves wait for the disk
		script(t, 3, members(3), func(c *testCluster, s []*testServer) {
			c.NoError(s[0].disk.Stall(c.ctx, 10*time.Second))
			c.drop = func(from, to rule.Peer, _ any) bool { return from == 2 && to == 0 } // it seems to be down
			answered := 0
			for range clients {
				c.spawn(func() { c.fails(s[0].propose(1), replog.ErrUncertain, replog.ErrDiskStalled); answered++ })
				c.wait(time.Millisecond)
			}
			c.wait(5 * time.Second)
			c.Equal(clients, answered)
			c.Equal(-1, s[0].leader())
			c.fails(s[0].Read(c.ctx), replog.ErrDeclined, replog.ErrDiskStalled)
			s[1].write(1, 1)
			c.wait(6 * time.Second)
			c.Equal(1, s[0].leader())
			c.Equal(s[1].sum, s[0].sum)
		})
	}
}

func TestLeaderWithoutASuccessorWaitsForItsDisk(t *testing.T) {
	for n := 1; n <= 2; n++ {
		script(t, n, members(n), func(c *testCluster, s []*testServer) {
			c.NoError(s[0].disk.Stall(c.ctx, 10*time.Second))
			s[0].write(1, 1)
		})
	}
}

func TestLeaderWhoseStateMachineWaitsForTheDiskGivesWay(t *testing.T) {
	script(t, 3, members(3), func(c *testCluster, s []*testServer) {
		s[0].applying = func(ctx context.Context) {
			c.NoError(s[0].disk.Pause(ctx))
			_ = env.Sleep(ctx, time.Minute)
		}
		c.fails(s[0].propose(1), replog.ErrUncertain, replog.ErrDiskStalled)
		c.wait(2 * time.Second)
		s[1].write(1, 1)
	})
}

func TestExtremeOptionsWork(t *testing.T) {
	const most, entryBytesMax = math.MaxInt, store.BatchBytesMax / 2
	for name, x := range map[string]struct {
		Options
		commands, bytes int
	}{
		"largest":         {Options{EntryBytes: entryBytesMax, MessageBytes: most, FlightBytes: most, Trailing: most}, 3, entryBytesMax},
		"smallest":        {Options{EntryBytes: 1, MessageBytes: 1, FlightBytes: 1, Trailing: 1}, 30, 1},
		"smallest pieces": {Options{MessageBytes: 1, Trailing: 1}, 30, 1},
	} {
		t.Run(name, func(t *testing.T) {
			x.Servers = SetOf(0)
			script(t, 2, testConfig{Options: x.Options, SnapshotEvery: 20}, func(c *testCluster, s []*testServer) {
				c.padding = 1000
				for range x.commands {
					c.spawn(func() { s[0].write(1, x.bytes) })
				}
				s[1].config.Election, s[1].config.Random = math.MaxInt64, func() float64 { return -1 }
				s[1].stop().start()
				c.NoError(s[0].Change(c.ctx, 0b11))
				c.wait(time.Second)
				c.NoError(s[1].exit)
				c.Equal(s[0].sum, s[1].sum)
			})
		})
	}
}
