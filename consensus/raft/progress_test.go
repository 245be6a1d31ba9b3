package raft

import (
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
)

func TestCatchingUpCostsAboutItsSize(t *testing.T) {
	const size = 2 << 20
	for name, x := range map[string]struct {
		snapshot, writes, needed bool
		loseEvery, percent       int
	}{
		"entries":                      {percent: 105},
		"entries with losses":          {loseEvery: 9, percent: 300},
		"snapshot":                     {snapshot: true, percent: 105},
		"snapshot with losses":         {snapshot: true, loseEvery: 9, percent: 300},
		"snapshot while more are made": {snapshot: true, writes: true, percent: 105},
		"snapshot to the only peer":    {snapshot: true, needed: true, percent: 105},
	} {
		t.Run(name, func(t *testing.T) {
			config := members(3)
			config.EntryBytes, config.MessageBytes = size/16, size/16
			script(t, 3, config, func(c *testCluster, s []*testServer) {
				s[2].stop()
				c.padding = size
				if x.snapshot {
					s[0].write(25, 1)
				} else {
					s[0].write(16, size/16)
				}
				c.wait(time.Second)
				s[2].bytes, s[2].perByte = 0, 2*time.Microsecond
				c.drop = func(_, to rule.Peer, _ any) bool { return to == 2 && x.loseEvery > 0 && s[2].messages%x.loseEvery == 0 }
				s[2].start()
				if x.needed {
					s[1].stop()
				}
				for range 150 {
					if x.writes {
						s[0].write(1, 1)
					}
					c.NoError(s[0].Read(c.ctx))
					c.wait(100 * time.Millisecond)
				}
				c.Equal(s[0].sum, s[2].sum)
				c.Less(s[2].bytes, size*x.percent/100)
			})
		})
	}
}

func TestSilentServerGetsOneWindowAndHeartbeats(t *testing.T) {
	for _, every := range []int{20, 1000} {
		config := members(3)
		config.SnapshotEvery, config.FlightBytes = every, 20_000
		script(t, 3, config, func(c *testCluster, s []*testServer) {
			c.padding, s[2].stop().bytes = 100_000, 0
			s[0].write(100, 3000)
			c.Less(s[2].bytes, config.FlightBytes+1000)

			s[2].messages, s[2].bytes = 0, 0
			begin := env.Now(c.ctx)
			for range 3 * unansweredMax {
				c.NoError(s[0].Read(c.ctx))
			}
			c.LessOrEqual(s[2].messages, unansweredMax+int(env.Since(c.ctx, begin)/(100*time.Millisecond)))
			c.Less(s[2].bytes, 100*s[2].messages)
		})
	}
}

func TestWindowFitsASlowLink(t *testing.T) {
	script(t, 3, members(3), func(c *testCluster, s []*testServer) {
		c.padding, s[2].stop().perByte = 300<<10, 50*time.Microsecond // 64 KiB take three election timeouts
		s[0].write(25, 1)
		s[2].start()
		s[1].stop()
		s[0].write(1, 1)
	})
}
