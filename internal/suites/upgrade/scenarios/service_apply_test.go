//go:build wide

package scenarios

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/stm"
)

// lateBank completes an account after it has put it into the map.
type lateBank struct{ bank }

func (b lateBank) Apply(ctx context.Context, _ uint64, d deposit) (int, error) {
	return stm.Query(ctx, func(tx *stm.Tx) int {
		a := &account{Changed: time.Unix(1e9, 0)}
		b.Set(tx, d.Name, a)
		a.Balance = 100
		return a.Balance
	})
}

func TestValueMayBeCompletedAfterSet(t *testing.T) {
	simulate(t, func(w *world) {
		for _, m := range w.newService(raft.Protocol(), 3, func(m *member) machine { return lateBank{m.bank} }) {
			w.Equal(100, m.read("first").Balance)
		}
	})
}

func TestStoredTimeKeepsOnlyItsOffset(t *testing.T) {
	simulate(t, func(w *world) {
		name, offset := w.newService(raft.Protocol(), 3, plainBank)[0].read("first").Changed.Zone()
		w.Empty(name)
		w.Equal(3600, offset)
	})
}

// notifyingBank needs a worker, which the program starts once Open has returned.
type notifyingBank struct {
	bank
	worker *stm.Var[bool]
}

func (b notifyingBank) Apply(ctx context.Context, index uint64, d deposit) (int, error) {
	if err := stm.Await(ctx, b.worker.Get); err != nil {
		return 0, err
	}
	return b.bank.Apply(ctx, index, d)
}

func TestApplyMayWaitForOpenToReturn(t *testing.T) {
	simulate(t, func(w *world) {
		follower := w.newService(raft.Protocol(), 3, func(m *member) machine { return notifyingBank{m.bank, m.opened} })[2]
		w.sleep(5 * time.Second)
		follower.restart()
		w.Equal(1, follower.read("first").Balance)
	})
}

func TestOpenWaitsForASlowReplay(t *testing.T) {
	simulate(t, func(w *world) {
		follower := w.newService(raft.Protocol(), 3, plainBank)[2]
		for range 20 {
			_, err := follower.Propose(w.soon(), deposit{"alice", 500 * time.Millisecond})
			w.NoError(err)
		}
		w.sleep(5 * time.Second)
		follower.restart()
		w.Equal(20, query(w, func(tx *stm.Tx) int { return follower.bank.balance(tx, "alice") }))
	})
}
