package chains

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"syscall"

	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
)

// The events of this file are the faults of disks.

// errInjected is the failure of a write. A node that ends with it is restarted.
var errInjected = fmt.Errorf("injected: %w", syscall.EIO)

func (w *network) stallDisk(ctx context.Context, r *rand.Rand) error {
	m := w.claim(r, anyMember)
	if m == nil {
		return nil
	}
	defer m.unclaim()
	slots := w.faultSlots(r)
	w.Logf(ctx, "the disk of %s stalls for %d slots", m.name, slots)
	return cmp.Or(m.disk.Pause(ctx), w.sleep(ctx, slots), m.disk.Resume(ctx))
}

func (w *network) breakDisk(ctx context.Context, r *rand.Rand) error {
	m := w.claim(r, (*member).answers)
	if m == nil {
		return nil
	}
	defer m.unclaim()
	w.Logf(ctx, "a write fails at %s", m.name)
	return cmp.Or(m.disk.Break(ctx, errInjected), w.sleep(ctx, 1))
}

// diskUsed returns the bytes on the disk of a running node.
func (m *member) diskUsed() (int, error) {
	free, total, err := m.store.(health.Disk).DiskSpace()
	return int(total - free), err
}

// fillDisk leaves a node a twentieth of its disk, or nothing. The node must warn before it fails.
func (w *network) fillDisk(ctx context.Context, r *rand.Rand) error {
	m := w.claim(r, (*member).answers)
	if m == nil {
		return nil
	}
	defer m.unclaim()
	used, err := m.diskUsed()
	if err != nil {
		return nil // it is failing for another reason
	}
	free := pick(r, 0, used/20)
	if m.disk.Resize(ctx, used+free) != nil {
		return nil // it has grown meanwhile
	}
	w.Logf(ctx, "the disk of %s has only %d bytes free", m.name, free)
	m.filled, m.everFilled = true, true
	return w.await(ctx, oracleHealth, 15*w.slot, func() error {
		warns := query(ctx, func(tx *stm.Tx) bool { _, ok := m.health.Get(tx, health.DiskFull); return ok })
		if now, err := m.diskUsed(); warns || m.node == nil || err != nil || now < used-used/20 {
			return nil
		}
		return fmt.Errorf("%s does not warn of its full disk", m.name)
	})
}

func (w *network) loseDisk(ctx context.Context, r *rand.Rand) error {
	m := w.claimAway(r, anyMember)
	if m == nil {
		return nil
	}
	defer m.unclaim()
	w.Logf(ctx, "%s loses its disk", m.name)
	err := w.takeDown(ctx, m, powerLoss)
	m.lost = true
	return cmp.Or(err, w.sleep(ctx, r.IntN(10)))
}
