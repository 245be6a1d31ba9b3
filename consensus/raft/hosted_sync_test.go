package raft

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
)

// flakyNode fails its first Sync.
type flakyNode struct {
	durableNode
	failure error
}

func (n *flakyNode) Sync(ctx context.Context) error {
	if err := n.failure; err != nil {
		n.failure = nil
		return err
	}
	return n.durableNode.Sync(ctx)
}

func TestBootstrapCanBeRepeatedAfterAFailedSync(t *testing.T) {
	hostedWith(t, Protocol(), true, func(c *hostedCluster, l *hostedNode, _ []*hostedNode) {
		l.write(3)
		var backup bytes.Buffer
		_, err := l.Export(c.ctx, &backup, host.ExportOptions{})
		c.NoError(err)

		failure := errors.New("the database is busy")
		n := c.node("x", []host.LogMember{member("x")})
		n.config.Cluster = chain.Hash{2}
		n.config.Log.Machine = &flakyNode{durableNode{n}, failure}
		_, err = n.open().Bootstrap(c.ctx, bytes.NewReader(backup.Bytes()))
		c.ErrorIs(err, failure)
		_, err = n.Bootstrap(c.ctx, &backup)
		c.NoError(err)
		ctx, cancel := env.WithTimeout(c.ctx, 3*time.Second)
		defer cancel()
		c.ErrorIs(n.replica.Run(ctx), context.DeadlineExceeded)
	})
}

func TestOnlyADeferredSyncKeepsAMemberRunning(t *testing.T) {
	hostedWith(t, Protocol(), true, func(c *hostedCluster, l *hostedNode, o []*hostedNode) {
		failure := errors.New("the disk has failed")
		for i, err := range []error{host.ErrSnapshotDeferred, failure} {
			o[i].stop().config.Log.Machine = &flakyNode{durableNode{o[i]}, err}
			o[i].start()
			c.leader().write(1)
			o[i].reaches(l)
			_, got := o[i].replica.Snapshot(c.ctx)
			c.ErrorIs(got, err)
			c.wait(time.Second)
			c.NoError(o[0].exit)
		}
		c.ErrorIs(o[1].exit, failure)
	})
}
