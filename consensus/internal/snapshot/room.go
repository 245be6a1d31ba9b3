package snapshot

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/env"
)

// shortageLasts is how long a receiver without room asks for nothing, since each request makes the sender
// keep its log. After that the snapshot may be smaller.
const shortageLasts = 5 * time.Minute

// shortage is the size of a transfer for which the disk had no room.
type shortage struct {
	bytes uint64
	until time.Time
}

// Room returns an error while the store's disk cannot hold the snapshot that was last offered. Call it on
// the task that fetches.
func (s *Store) Room(ctx context.Context) error {
	disk := s.store.Disk()
	need := s.lacking.bytes + s.lacking.bytes/16
	if disk != nil && disk.Space != nil && env.Now(ctx).Before(s.lacking.until) {
		if free, _, err := disk.Space(); err == nil && free < need {
			return fmt.Errorf("snapshot: receiving it takes %d bytes, and the disk has %d free; enlarge the disk", need, free)
		}
	}
	s.lacking = shortage{}
	return nil
}
