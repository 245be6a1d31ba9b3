package raft

import (
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/store"
)

// chunkedBytes returns the size of a stopped server's large snapshots, and deletes them if asked to.
func (s *testServer) chunkedBytes(remove bool) (n int) {
	c, b := s.cluster, new(store.Batch)
	st, err := s.disk.Open(c.ctx)
	c.NoError(err)
	for e, err := range st.Scan([]byte("rule/raft."), []byte("rule/raft/")) {
		c.NoError(err)
		n += len(e.Value)
		if remove {
			b.Delete(e.Key)
		}
	}
	ticket, err := st.Apply(c.ctx, b, store.Durable)
	c.NoError(err)
	c.NoError(ticket.Wait(c.ctx))
	c.NoError(s.disk.PowerLoss(c.ctx))
	return n
}

func TestSnapshotLargerThanABatchIsStoredAndSent(t *testing.T) {
	config := members(1)
	script(t, 2, config, func(c *testCluster, s []*testServer) {
		c.padding = store.BatchBytesMax + 1
		s[0].write(25, 1)
		c.wait(time.Second)
		s[0].stop().start()
		c.wait(2 * time.Second)
		c.NoError(s[0].Change(c.ctx, 0b11))
		c.InDelta(c.padding, s[1].bytes, 1<<20, "the log was compacted, and the snapshot sent once")
		s[1].stop().start()
		c.wait(time.Second)
		c.Equal(s[0].sum, s[1].sum)

		c.InDelta(c.padding, s[1].stop().chunkedBytes(true), 1<<20)
		s[1].start()
		c.ErrorIs(s[1].exit, ErrDataLost)
	})
}

func TestCrashWhileALargeSnapshotIsStored(t *testing.T) {
	script(t, 1, members(1), func(c *testCluster, all []*testServer) {
		s := all[0]
		c.padding = SnapshotBytesMax
		s.write(19, 1)
		for _, after := range []time.Duration{0, 5, 13, 14} {
			s.write(1, 1)
			sum := s.sum
			c.wait(after * time.Millisecond)
			s.stop().start()
			for s.leader() != 0 {
				c.wait(time.Millisecond)
			}
			c.NoError(s.Read(c.ctx))
			c.Equal(sum, s.sum)
		}
		c.wait(time.Second)
		c.padding = 0
		s.write(30, 1)
		c.Zero(s.stop().chunkedBytes(false), "a small snapshot has replaced the chunks")
	})
}

func TestHighestServerNumber(t *testing.T) {
	config := testConfig{Options: Options{Servers: SetOf(0, 1, rule.Peer(ServersMax-1))}}
	script(t, 2, config, func(_ *testCluster, s []*testServer) { s[0].write(1, 1) })
}
