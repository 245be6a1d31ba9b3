package raft

import (
	"bytes"
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
)

func TestSnapshotIsSentOnceUnderLoadAndAcrossARestart(t *testing.T) {
	const size = 3 << 20
	hosted(t, func(c *hostedCluster, l *hostedNode, o []*hostedNode) {
		c.padding = size
		c.NoError(l.change(host.MemberChange{Remove: ids(o...)}))
		l.write(25)
		c.wait(time.Second)
		c.NoError(c.net.Throttle(c.ctx, p2p.PeerID(l.id), size/15)) // longer than a change waits without progress
		d, before := c.joiner("d", l), c.net.BytesSent(p2p.PeerID(l.id))
		var promoted, restarted bool
		c.spawn(func() { c.NoError(l.change(adding(d, false))); promoted = true })
		c.until("the promotion", func() bool {
			l.write(1)
			if !restarted && d.status().Log.ReceivedBytes > size/2 {
				c.True(l.status().Log.Members[1].CatchingUp)
				d.stop().start()
				restarted = true
			}
			return promoted
		})
		d.reaches(l)
		c.True(restarted)
		c.Equal(1, d.restores)
		c.Less(c.net.BytesSent(p2p.PeerID(l.id))-before, int64(size*12/10))
		c.wait(3 * time.Second)
		l.write(1)
		c.until("the next compaction", func() bool { s := l.status(); return s.Log.Compacted+20 > s.Height })
		d.stop().start().reaches(l)
	})
}

// The writes take over half of the link, so the log grows by more than the limit before the member has all of it.
func TestMemberThatGainsOnTheLogDoesNotStartOver(t *testing.T) {
	const size = 1 << 20
	hosted(t, func(c *hostedCluster, l *hostedNode, o []*hostedNode) {
		c.padding = size
		c.NoError(l.change(host.MemberChange{Remove: ids(o...)}))
		l.config.Log.CatchUpBytes = size
		l.stop().start()
		c.leader().write(25)
		c.wait(time.Second)
		c.NoError(c.net.Throttle(c.ctx, p2p.PeerID(l.id), size/2))
		d := c.joiner("d", l)
		c.NoError(l.change(adding(d, true)))
		for range 500 {
			_, err := l.Propose(c.ctx, make([]byte, 7<<10))
			c.NoError(err)
			c.wait(20 * time.Millisecond)
		}
		c.Equal(1, d.restores)
		c.Less(l.state.Count-d.state.Count, uint64(5))
	})
}

func TestMemberThatDiesInATransferStopsHoldingTheLog(t *testing.T) {
	hostedWith(t, Protocol(), true, func(c *hostedCluster, l *hostedNode, _ []*hostedNode) {
		c.padding = 1 << 20
		l.write(25)
		c.NoError(c.net.Throttle(c.ctx, p2p.PeerID(l.id), 1<<20))
		d := c.joiner("d", l)
		c.NoError(l.change(adding(d, true)))
		c.until("the transfer", func() bool { return d.status().Log.ReceivedBytes > 0 })
		d.stop()
		held := l.status().Log.Compacted
		l.write(50)
		c.Equal(held, l.status().Log.Compacted)
		c.wait(15 * time.Second)
		l.write(1)
		c.wait(time.Second)
		c.Greater(l.status().Log.Compacted, held)
		d.start().reaches(l)
	})
}

func TestWritesContinueWhileASnapshotIsSaved(t *testing.T) {
	hostedWith(t, Protocol(), false, func(c *hostedCluster, l *hostedNode, o []*hostedNode) {
		c.saveTime = 5 * time.Second
		begin := env.Now(c.ctx)
		l.write(60)
		c.Less(env.Since(c.ctx, begin), time.Second)
		c.Equal(1, l.views)
		o[0].stop().start().reaches(l)
		c.wait(6 * time.Second)
		o[1].stop().start().reaches(l)
		c.Equal([]int{0, 1}, []int{o[0].restores, o[1].restores})
	})
}

func TestDurableMachineResumesWithoutASnapshot(t *testing.T) {
	hostedWith(t, Protocol(), true, func(c *hostedCluster, l *hostedNode, o []*hostedNode) {
		l.write(50)
		o[0].reaches(l)
		o[0].synced = o[0].state // ahead of what the host has synced
		for _, n := range o {
			n.stop().start().reaches(l)
			l.write(1)
			n.reaches(l)
		}
		for _, n := range c.nodes {
			c.Zero(n.saves + n.restores)
			c.GreaterOrEqual(n.status().Log.Compacted, uint64(40))
		}
	})
}

func TestRecoveryFromALostQuorum(t *testing.T) {
	hosted(t, func(c *hostedCluster, l *hostedNode, o []*hostedNode) {
		c.padding = 100_000
		l.write(30)
		acknowledged := l.state
		o[0].stop()
		o[1].stop()
		l.stop().start() // it no longer knows what is committed
		var backup bytes.Buffer
		applied, err := l.Export(c.ctx, new(bytes.Buffer), host.ExportOptions{})
		c.NoError(err)
		c.Less(applied.LastIndex, acknowledged.Index)
		exported, err := l.Export(c.ctx, &backup, host.ExportOptions{Uncommitted: true})
		c.NoError(err)
		c.Equal(acknowledged.Index, exported.LastIndex)
		l.stop()

		c.nodes = nil
		first := []host.LogMember{member(l.id), member("x")}
		for _, m := range first {
			n := c.node(m.ID, first).open()
			bootstrap := func(b []byte) error { _, err := n.Bootstrap(c.ctx, bytes.NewReader(b)); return err }
			c.ErrorContains(bootstrap(backup.Bytes()), "needs a new one")
			n.stop().config.Cluster = chain.Hash{2}
			n.open()
			c.ErrorIs(bootstrap(backup.Bytes()[:backup.Len()-1]), host.ErrDamagedSnapshot)
			c.Zero(n.restores)
			c.NoError(bootstrap(backup.Bytes()))
			n.stop().open()
			c.NoError(bootstrap(backup.Bytes()))
			n.config.Cluster = chain.Hash{3}
			n.stop().open()
			c.ErrorContains(bootstrap(backup.Bytes()), "needs an empty store")
			n.config.Cluster = chain.Hash{2}
			c.Equal(acknowledged.Sum, n.stop().start().state.Sum)
		}
		o[0].start() // with the recovered member it would have a majority of the old cluster
		leader := c.leader()
		leader.write(1)
		y := c.joiner("y", leader)
		y.stop().config.Cluster = chain.Hash{2}
		c.NoError(leader.change(adding(y.start(), false)))
		y.reaches(leader)
		c.EqualValues(31, y.state.Count)
		c.wait(5 * time.Second)
		c.Equal(-1, o[0].status().Leader)
		_, err = leader.stop().open().Bootstrap(c.ctx, &backup)
		c.ErrorContains(err, "needs an empty store")
	})
}

func TestTheTwoFormsRefuseEachOthersStores(t *testing.T) {
	hostedWith(t, Protocol(), false, func(c *hostedCluster, l *hostedNode, _ []*hostedNode) {
		runFixed := func(n *hostedNode) error {
			r, err := FixedProtocol().New(n.open().config)
			c.NoError(err)
			ctx, cancel := env.WithTimeout(c.ctx, 3*time.Second)
			defer cancel()
			return r.Run(ctx)
		}
		c.ErrorIs(runFixed(l.stop()), host.ErrOtherCluster)
		alone := c.node("x", []host.LogMember{member("x")})
		c.ErrorIs(runFixed(alone), context.DeadlineExceeded)
		c.ErrorIs(alone.stop().start().exit, host.ErrOtherCluster)
	})
}
