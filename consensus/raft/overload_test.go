package raft

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim/simdisk"
)

// The burst takes the disks four election timeouts, and FlightBytes an eighth of one.
func TestBurstDoesNotStallABusyDisk(t *testing.T) {
	config := members(3)
	config.FlightBytes, config.SnapshotEvery = 128<<10, 1000
	script(t, 3, config, func(c *testCluster, s []*testServer) {
		for _, server := range s {
			server.stop().disk = simdisk.New(simdisk.Config{BytesPerSecond: 1 << 20})
		}
		for _, server := range s {
			server.start()
		}
		c.wait(1500 * time.Millisecond)
		var results []error
		for range 128 {
			c.spawn(func() { err := s[0].propose(32 << 10); results = append(results, err) })
		}
		c.wait(6 * time.Second)
		c.Equal(make([]error, 128), results)
	})
}

// A new leader answers no read until it has committed, which can take as long as a snapshot transfer.
func TestAbandonedReadsDoNotPileUp(t *testing.T) {
	config, reads := members(2), 0
	config.Trace = func(_ context.Context, f rule.Fired) {
		if f.Rule == "§6.4 read" {
			reads++
		}
	}
	script(t, 2, config, func(c *testCluster, s []*testServer) {
		c.drop = func(_, _ rule.Peer, m any) bool { a, _ := m.(appendEntries); return len(a.Entries) > 0 }
		s[1].stop()
		s[0].stop().start()
		s[1].start()
		c.wait(1500 * time.Millisecond)
		for range 1100 {
			ctx, cancel := env.WithTimeout(c.ctx, time.Microsecond)
			c.ErrorIs(s[0].Read(ctx), context.DeadlineExceeded)
			cancel()
		}
		c.Equal(1024, reads)
		c.drop = nil
		c.NoError(s[0].Read(c.ctx))
		c.Equal(1025, reads)
	})
}

func TestLeaderWhoseApplyHangsHandsOver(t *testing.T) {
	script(t, 3, members(3), func(c *testCluster, s []*testServer) {
		s[0].applying = func(ctx context.Context) { _ = env.Sleep(ctx, time.Hour) }
		c.spawn(func() { _ = s[0].propose(1) })
		c.wait(time.Second)
		ctx, cancel := env.WithTimeout(c.ctx, time.Second)
		defer cancel()
		c.fails(s[0].Transfer(ctx, 3), replog.ErrDeclined, replog.ErrInvalidTarget)
		c.NoError(s[0].Transfer(ctx, 1))
		s[1].write(1, 1)
	})
}

func TestRunEndsDuringAReplay(t *testing.T) {
	script(t, 1, members(1), func(c *testCluster, s []*testServer) {
		s[0].write(10, 1)
		applied := 0
		s[0].stop().applying = func(context.Context) { applied++; s[0].cancel() }
		s[0].start()
		c.wait(1500 * time.Millisecond)
		c.ErrorIs(s[0].exit, context.Canceled)
		c.Equal(1, applied)
	})
}
