package service

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/env"
)

func (w *world) proposeWithin(d time.Duration, c *Client[increment, counted]) error {
	return w.within(d, func(ctx context.Context) error { return second(c.Propose(ctx, increment{Name: "n"})) })
}

func TestLoneCallerLearnsWhyNoMemberAnswers(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		members := w.cluster()
		client := w.admin(members...)
		w.add(client, 2)
		for _, m := range members {
			w.NoError(m.Close(w.ctx))
		}
		err := w.proposeWithin(2*time.Second, client)
		w.Equal(uint64(2), client.sender.(*sender).lone.last.Sequence, "it has not sent its own proposal")
		refuses(w.Assertions, err, context.DeadlineExceeded, "has not opened its replica")
		w.NotErrorIs(err, ErrUncertain)
	})
}

func TestImpatientLoneCallerKeepsItsLeaderAndPassesASilentOne(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		members := w.cluster()
		client, id := w.client(WriteAccess, ClientConfig{Peers: addressesOf(members...)})
		w.add(client, 2)
		route := client.sender.(*sender).endpoint.(*watchBundler).endpoint.(*remote).route
		w.ErrorIs(w.proposeWithin(time.Millisecond, client), ErrUncertain)
		w.Equal(members[0].id, route.Load(w.ctx).addresses[0].id)

		w.add(client, 2)
		w.NoError(w.net.Clog(w.ctx, members[0].id, id))
		for failures := 0; w.proposeWithin(500*time.Millisecond, client) != nil; failures++ {
			w.Less(failures, 12, "an attempt takes four seconds")
		}
	})
}

func TestCloseEndsTheCallOfALoneCaller(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		m := w.sole()
		client, id := w.client(WriteAccess, ClientConfig{Peers: addressesOf(m)})
		w.add(client, 2)
		w.NoError(w.net.Clog(w.ctx, m.id, id))
		began := env.Now(w.ctx)
		w.concurrently(2, func(i int) {
			if i == 0 {
				w.sleep(time.Millisecond)
				w.NoError(client.Close(w.ctx))
				return
			}
			err := w.proposeWithin(time.Minute, client)
			w.ErrorIs(err, ErrStopped)
			w.ErrorIs(err, ErrUncertain)
			w.Equal(time.Millisecond, env.Now(w.ctx).Sub(began))
		})
		err := w.proposeWithin(time.Minute, client)
		w.ErrorIs(err, ErrStopped)
		w.NotErrorIs(err, ErrUncertain)
	})
}
