package service

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/store"
)

// ownBlobs is a Durable machine that hides its DiskMap from the replica, and stores each commit at once.
type ownBlobs struct {
	blobs
	disk
}

func (m ownBlobs) OpenSnapshot(ctx context.Context) (View, error) {
	view, err := m.blobs.OpenSnapshot(ctx)
	return struct{ View }{view}, err
}

func (m ownBlobs) Commit(ctx context.Context, records []store.Op) error {
	return errors.Join(m.blobs.Commit(ctx, records), m.Sync(ctx))
}

// secondDiskProgram keeps each member's blobs on a disk of their own, which the test can fill.
func secondDiskProgram(capacity int, stores map[ID]*crowded, hide bool) program {
	disks := map[ID]*simdisk.Disk{}
	return func(ctx context.Context, s *registry.Scope, c Config) (*group, error) {
		id := c.Node.ID()
		if disks[id] == nil {
			disks[id], stores[id] = simdisk.New(simdisk.Config{SyncTime: time.Millisecond, CapacityBytes: capacity}), new(crowded)
		} else if err := disks[id].Kill(ctx); err != nil {
			return nil, err
		}
		st, err := disks[id].Open(ctx)
		if err != nil {
			return nil, err
		}
		stores[id].Store = st
		data, err := OpenDiskMap(ctx, stores[id], "blobs")
		if err != nil {
			return nil, err
		}
		var m Machine[increment, counted] = blobs{data}
		if hide {
			m = ownBlobs{blobs{data}, stores[id]}
		}
		r, err := Open(ctx, s, c, m)
		if err != nil {
			return nil, err
		}
		return r.group.(*group), nil
	}
}

// A member that returns gets at once far more than its floor, and than its free space.
func TestCatchUpDoesNotOverfillADisk(t *testing.T) {
	long.SkipUnlessWide(t)
	const capacity, missed = 1600 * blobBytes, 300
	for _, writer := range []string{"host", "DiskMap", "custom machine"} {
		t.Run(writer, func(t *testing.T) {
			forProtocols(t, oneOfEachShape(), func(t *testing.T, p host.Protocol) {
				simulate(t, 1, p, func(w *world) {
					stores := map[ID]*crowded{}
					w.useDefaultSnapshots()
					w.config.DiskReserve = 160 * blobBytes // the floor is 40 blobs
					files := capacity - 130*blobBytes
					w.program = secondDiskProgram(capacity, stores, writer == "custom machine")
					if writer == "host" {
						w.capacity, w.program, files = capacity, crowdedProgram(stores, blobProgram(false)), capacity-50*blobBytes
					}
					members := w.cluster()
					client, small := w.admin(members[:len(members)-1]...), members[len(members)-1]
					w.NoError(w.putBlob(client, 0, 1))
					w.NoError(small.Barrier(w.ctx))
					small.stop()
					for i := range missed / 60 {
						w.NoError(w.putBlob(client, i, 60*blobBytes))
					}
					restart := func() {
						w.NoError(small.start())
						w.sleep(20 * time.Second)
					}
					stores[small.id].files = uint64(files)
					for range 2 { // it also stops in good order while a write waits
						restart()
						w.hasRoomLeft(stores[small.id])
						w.Contains(small.status().State, "enlarge the disk")
						w.NoError(small.group.(*group).life.close(w.ctx))
						small.stop()
					}
					restart()
					stores[small.id].files = 0
					w.sleep(30 * time.Second)
					w.EqualValues(1+missed/60, small.status().Commands)
					w.Empty(small.status().Warnings)
				})
			})
		})
	}
}
