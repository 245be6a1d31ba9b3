package pebble

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	cockroach "github.com/cockroachdb/pebble/v2"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// reclaimBytes is about how much one step of Reclaim rewrites, and therefore the room that it needs.
const reclaimBytes = 16 << 20

// Reclaim gives the space of deleted and overwritten values back to the file system. Otherwise that happens
// only as further writes arrive. It may rewrite the whole store, a few tables at a time, while reads and
// writes go on. Close waits for the current step.
func (db *DB) Reclaim(ctx context.Context) error { return db.impl.Reclaim(ctx) }

func (db *database) Reclaim(ctx context.Context) error {
	if err := db.enter(); err != nil {
		return err
	}
	defer db.leave()
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		// After a failure, pebble's flushes and compactions do not end before Close.
		err := s.Daemon(ctx, "watch for a failure", func(ctx context.Context, ready func()) error {
			ready()
			return stm.Do(ctx, func(tx *stm.Tx) error {
				failure := db.failure.Get(tx)
				tx.Check(failure != nil)
				return failure
			})
		})
		if err != nil {
			return err
		}
		return db.reclaim(ctx)
	})
	return cmp.Or(db.fuse.cause(), err)
}

func (db *database) reclaim(ctx context.Context) error {
	// Pebble keeps flushed logs for reuse, and each flush replaces the oldest one with an empty one.
	logs := db.pebble.Metrics().WAL
	for range logs.Files + logs.ObsoleteFiles + 1 {
		if err := db.flushMemTables(ctx); err != nil {
			return err
		}
	}
	levels, err := db.pebble.SSTables()
	bounds := reclaimBounds(slices.Concat(levels...))
	for i := 1; i < len(bounds) && err == nil; i++ {
		if err = db.usable(); err == nil {
			_, err = guarded(func() (struct{}, error) { return struct{}{}, db.pebble.Compact(ctx, bounds[i-1], bounds[i], false) })
		}
	}
	return err
}

func (db *database) flushMemTables(ctx context.Context) error {
	flushed, err := guarded(db.pebble.AsyncFlush)
	if err != nil {
		return err
	}
	select {
	case <-flushed:
		return db.usable()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// reclaimBounds returns ascending keys that divide the tables into steps.
func reclaimBounds(tables []cockroach.SSTableInfo) (bounds [][]byte) {
	slices.SortFunc(tables, func(a, b cockroach.SSTableInfo) int { return bytes.Compare(a.Smallest.UserKey, b.Smallest.UserKey) })
	var last []byte
	size := uint64(reclaimBytes)
	for _, t := range tables {
		if size >= reclaimBytes {
			bounds, size = append(bounds, t.Smallest.UserKey), 0
		}
		size += t.Size
		if bytes.Compare(t.Largest.UserKey, last) > 0 {
			last = t.Largest.UserKey
		}
	}
	return append(slices.CompactFunc(bounds, bytes.Equal), append(slices.Clip(last), 0))
}
