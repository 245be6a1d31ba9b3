//go:build wide

package scenarios

import (
	"context"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/store"
)

// fillDisks has another program take a part of each disk, and gives the members time to notice.
func (w *world) fillDisks(percent int, members ...*member) {
	for _, m := range members {
		for i := range percent {
			var b store.Batch
			b.Put(fmt.Append(nil, "other/", i), make([]byte, diskBytes/100))
			ticket, err := m.store.Apply(w.ctx, &b, store.Durable)
			w.NoError(err)
			w.NoError(ticket.Wait(w.ctx))
		}
	}
	w.sleep(30 * time.Second)
}

func TestOneFullFollowerStopsNoWrite(t *testing.T) {
	simulate(t, func(w *world) {
		members := w.newService(raft.Protocol(), 5, plainBank)
		w.fillDisks(92, members[4])
		w.Equal(1, members[0].deposit("alice"))
	})
}

func TestReadsAndBackupsNeedNoRoom(t *testing.T) {
	simulate(t, func(w *world) {
		members := w.newService(raft.Protocol(), 3, plainBank)
		w.fillDisks(98, members[1:]...)
		w.Equal(1, members[0].read("first").Balance)
		_, err := members[0].Backup(w.soon(), io.Discard)
		w.NoError(err)
	})
}

func TestRepeatedKeyNeedsNoRoom(t *testing.T) {
	simulate(t, func(w *world) {
		members := w.newService(raft.Protocol(), 3, plainBank)
		_, err := members[0].ProposeOnce(w.soon(), "payment", deposit{Name: "alice"})
		w.NoError(err)
		w.fillDisks(92, members...)
		balance, err := members[1].ProposeOnce(w.soon(), "payment", deposit{Name: "alice"})
		w.NoError(err)
		w.Equal(1, balance)
	})
}

func TestFullQuorumRefusesNewCommands(t *testing.T) {
	simulate(t, func(w *world) {
		members := w.newService(raft.Protocol(), 3, plainBank)
		w.fillDisks(92, members[1:]...)
		_, plain := members[0].Propose(w.soon(), deposit{Name: "alice"})
		_, keyed := members[0].ProposeOnce(w.soon(), "payment", deposit{Name: "alice"})
		for _, err := range []error{plain, keyed} {
			w.ErrorIs(err, service.ErrNoSpace)
			w.NotErrorIs(err, service.ErrUncertain)
		}
		w.Nil(members[0].read("alice"))
	})
}

// offer starts calls at an interval, each with a deadline of one second, and returns how many succeed.
func (m *member) offer(calls int, interval time.Duration, d deposit) (answered int) {
	w := m.world
	var callers []*registry.Task[error]
	for range calls {
		callers = append(callers, registry.Fork(w.scope, "caller", func(ctx context.Context) (error, error) {
			ctx, cancel := env.WithTimeout(ctx, time.Second)
			defer cancel()
			_, err := m.Propose(ctx, d)
			return err, nil
		}))
		w.sleep(interval)
	}
	for _, caller := range callers {
		failure, err := caller.Wait(w.ctx)
		w.NoError(err)
		if failure == nil {
			answered++
		}
	}
	return answered
}

func TestIdleServiceAnswersABurst(t *testing.T) {
	simulate(t, func(w *world) {
		leader := w.newService(raft.Protocol(), 3, plainBank)[0]
		for range 2 {
			_, err := leader.Propose(w.soon(), deposit{"report", 500 * time.Millisecond})
			w.NoError(err)
		}
		w.sleep(time.Minute)
		w.Equal(100, leader.offer(100, 0, deposit{Name: "alice"}))
	})
}

func TestOverloadedServiceKeepsAnswering(t *testing.T) {
	simulate(t, func(w *world) {
		const capacity, work = 600, 30 * time.Millisecond
		leader := w.newService(raft.Protocol(), 3, plainBank)[0]
		w.Greater(leader.offer(3*capacity, work/3, deposit{"alice", work}), capacity*3/4)
	})
}
