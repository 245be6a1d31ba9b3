package raft

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

func TestFirstConfigurationIsDurable(t *testing.T) {
	for name, prepare := range map[string]func(s []*testServer){
		"new store":                   func(s []*testServer) { s[1].stop() },
		"released store, snapshot":    func(s []*testServer) { s[0].write(25, 1); s[1].stop().asReleased() },
		"released store, opened once": func(s []*testServer) { s[1].stop().asReleased().start(); s[1].stop() },
	} {
		t.Run(name, func(t *testing.T) {
			script(t, 3, members(3), func(c *testCluster, s []*testServer) {
				prepare(s)
				s[0].stop()
				s[2].stop()
				s[1].with(SetOf(1)).start()
				c.wait(3 * time.Second)
				c.ErrorIs(s[1].propose(1), replog.ErrNotLeader)
				s[2].with(0).start()
				c.wait(4 * time.Second)
				c.NotEqual(-1, s[1].leader())
			})
		})
	}
}

func TestReleasedStoreRefusesServersThatContradictItsVote(t *testing.T) {
	script(t, 3, members(3), func(c *testCluster, s []*testServer) {
		s[0].stop().asReleased().with(0).start()
		s[1].stop().asReleased().with(SetOf(1)).start()
		for _, s := range s[:2] {
			c.ErrorIs(s.exit, ErrConfig)
			s.stop().with(0b111).start()
			c.NoError(s.exit)
		}
	})
}

func TestServersCanBeCorrectedBeforeTheFirstTerm(t *testing.T) {
	script(t, 1, members(3), func(c *testCluster, s []*testServer) {
		s[0].stop().with(SetOf(0)).start()
		c.wait(2 * time.Second)
		s[0].write(1, 1)
	})
}

// The server may have granted a lease just before it restarted.
func TestNoVoteInTheFirstTurn(t *testing.T) {
	var sent []rule.Message
	m, err := rule.Open(t.Context(), Table(Options{Servers: 0b111, Election: time.Hour}), rule.Wiring{
		Out: func(_ context.Context, ms []rule.Message) error { sent = append(sent, ms...); return nil },
	})
	require.NoError(t, err)
	require.NoError(t, m.Post(t.Context(), 1, requestVote{Term: 1}))
	require.NoError(t, m.Turn(t.Context()))
	require.Equal(t, []rule.Message{{To: 1, Body: refused{}}}, sent)
}

func TestLostDataIsRefusedAndTheWayOutWorks(t *testing.T) {
	for name, lose := range map[string]func(c *testCluster, s []*testServer){
		"emptied":             func(_ *testCluster, s []*testServer) { s[2].stop().wipe() },
		"emptied, no Servers": func(_ *testCluster, s []*testServer) { s[2].stop().wipe().with(0) },
		"emptied, new term": func(c *testCluster, s []*testServer) {
			s[2].stop().wipe().with(0)
			c.NoError(s[0].Transfer(c.ctx, 1))
			c.NoError(s[1].Transfer(c.ctx, 0))
		},
		"backup": func(c *testCluster, s []*testServer) {
			backup := s[2].disk.Images(c.ctx)[0]
			s[0].write(3, 1)
			s[2].stop().disk = backup
		},
	} {
		for _, missed := range []int{0, 1, 50} {
			t.Run(fmt.Sprint(name, ", missed ", missed), func(t *testing.T) {
				config := members(3)
				config.FlightBytes = 1000
				script(t, 3, config, func(c *testCluster, s []*testServer) {
					lose(c, s)
					s[0].write(missed, 1)
					s[2].messages = 0
					s[2].start()
					c.wait(2 * time.Second)
					c.ErrorIs(s[2].exit, ErrDataLost)
					c.Less(s[2].messages, 30, "little more than heartbeats")

					c.NoError(s[0].Change(c.ctx, 0b011))
					s[2].stop().start()
					c.ErrorIs(s[2].exit, ErrDataLost, "the store is marked")
					s[2].stop().wipe().with(0).start()
					c.NoError(s[0].Change(c.ctx, 0b111))
					c.NoError(s[0].Transfer(c.ctx, 2))
					c.NoError(s[2].Read(c.ctx))
					c.Equal(s[0].sum, s[2].sum)
				})
			})
		}
	}
}

func TestEmptiedMemberDoesNotElectOneThatIsBehind(t *testing.T) {
	for _, first := range []Servers{0, 0b111} {
		script(t, 3, members(3), func(c *testCluster, s []*testServer) {
			s[1].stop()
			s[0].write(3, 1)
			s[0].stop()
			s[2].stop().wipe().with(first).start()
			s[1].start()
			c.wait(10 * time.Second)
			c.Equal(-1, s[1].leader())
			if first != 0 {
				c.ErrorIs(s[2].exit, ErrDataLost)
			}
		})
	}
}

func TestMemberThatStartsLateHasLostNothing(t *testing.T) {
	script(t, 3, testConfig{}, func(c *testCluster, s []*testServer) {
		s[2].stop()
		s[0].stop().with(0b111).start()
		s[1].stop().with(0b111).start()
		c.wait(3 * time.Second)
		s[s[0].leader()].write(3, 1)
		s[0].stop()
		s[2].with(0b111).start()
		c.wait(4 * time.Second)
		s[1].write(1, 1)
	})
}

// The notices are lost, so the server keeps rejecting.
func TestLeaderIsIdleBesideAnEmptiedMemberThatKeepsRunning(t *testing.T) {
	script(t, 3, members(3), func(c *testCluster, s []*testServer) {
		c.drop = func(_, _ rule.Peer, m any) bool { _, notice := m.(received); return notice }
		s[2].stop().wipe().start()
		s[0].write(3, 1)
		s[2].messages = 0
		c.wait(2 * time.Second)
		c.Less(s[2].messages, 50)
	})
}

func TestRecoveredEntryIsSyncedBeforeItIsAcknowledged(t *testing.T) {
	script(t, 2, members(2), func(c *testCluster, s []*testServer) {
		c.spawn(func() { s[0].write(1, 1) })
		c.wait(1500 * time.Microsecond) // the follower has written the entry, and is syncing
		s[1].cancel()
		c.NoError(s[1].disk.Kill(c.ctx))
		c.wait(time.Millisecond)
		s[1].start()
		c.wait(300 * time.Millisecond)
		c.NotZero(s[0].sum)
		c.Len(s[1].disk.Images(c.ctx), 1, "a power loss can take nothing")
	})
}
