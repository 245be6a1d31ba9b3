package service

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/store"
)

const smallDiskBytes = 1 << 20

// quotaWithReserve returns the quota of a sole voter with a small, empty disk. An empty command frees space.
func (w *world) quotaWithReserve(reserve int64) *quota {
	w.capacity, w.config.DiskReserve = smallDiskBytes, reserve
	g := w.assembled(newTally()).components()
	g.view.roster = fixedRoster{{ID: g.self}}
	g.quota.reclaims = func(command []byte) bool { return len(command) == 0 }
	return g.quota
}

func TestRefusalForSpaceTellsTheClientWhatToDo(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		admit := func(q *quota, shared bool, commands ...[]byte) error {
			return q.admit(w.ctx, session.Batch{Commands: commands}, shared)
		}
		write, deletion := []byte{1}, []byte{}
		roomy := w.quotaWithReserve(1)
		w.NoError(admit(roomy, false, write))
		refuses(w.Assertions, admit(roomy, false, make([]byte, smallDiskBytes*2/3)), ErrNoSpace, "are waiting")

		full := w.quotaWithReserve(smallDiskBytes + 1)
		w.NoError(admit(full, false, deletion))
		refuses(w.Assertions, admit(full, false, write), ErrNoSpace, "less than its reserve")
		w.NotErrorIs(admit(full, false, write), ErrUncertain)
		w.ErrorIs(admit(full, true, write), ErrUncertain, "another voter may have room")
		w.ErrorIs(admit(full, false, write, deletion), ErrTooLarge, "the client splits the batch")
	})
}

func TestDeletionsSlowDownDeepInTheReserve(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		q, began := w.quotaWithReserve(2*smallDiskBytes), env.Now(w.ctx)
		w.NoError(q.admit(w.ctx, session.Batch{Commands: [][]byte{{}}}, false))
		w.Equal(q.config.Timeout, env.Since(w.ctx, began))
	})
}

func TestSnapshotThatOutgrowsItsEstimateStopsAboveTheFloor(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		writer := &guardedWriter{Writer: io.Discard, quota: w.quotaWithReserve(0)}
		w.NoError(second(writer.Write(make([]byte, smallDiskBytes/2))))
		w.ErrorIs(second(writer.Write(make([]byte, smallDiskBytes))), ErrNoSpace)
	})
}

// measuredDatabase tells its free space.
type measuredDatabase struct{ database }

func (measuredDatabase) DiskSpace() (free, total uint64, err error) {
	return smallDiskBytes, smallDiskBytes, nil
}

func TestWritesGiveTheirClaimsBack(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		g := w.assembled(measuredDatabase{newDatabase()}).components()
		g.quota.unmeasured.Store(0)
		w.NoError(second(g.applier.applyEntry(w.ctx, 1, w.batchOf(increment{Name: "n"}).Encode())))
		w.Zero(g.quota.claimed.Load(), "of the machine")
		g.quota.unmeasured.Store(0)
		w.write(g.quota.guarded(g.store), "key", "value", store.Visible)
		w.Zero(g.quota.claimed.Load(), "of the store")
	})
}

func TestIdleMemberWithinItsReserveFreesReleasedPins(t *testing.T) {
	everyShape(t, func(w *world) {
		w.durable = true
		w.capacity, w.config.DiskReserve = smallDiskBytes, 2*smallDiskBytes
		m := w.sole()
		w.NoError(m.Snapshot(w.ctx))
		data := m.components().applier.state.disk
		data.pin(w.ctx).released.Store(true)
		w.sleep(5 * time.Second)
		w.Empty(data.pins.Load(w.ctx))
	})
}

func TestRefusalOfABatchWithoutAKeyNeedsNoBarrier(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		a := w.assembled(newTally()).components().admission
		w.Equal(ErrNoSpace, w.within(time.Second, func(ctx context.Context) error {
			return second(a.recordedOutcome(ctx, w.batchOf(increment{}), ErrNoSpace))
		}))
	})
}
