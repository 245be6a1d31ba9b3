package raft

import (
	"time"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/store"
)

// A turn is one batch of the store. It holds messages worth turnBytes, or a single larger command or
// snapshot, and may rewrite turnBytes of entries when it truncates the log.
const turnBytes = store.BatchBytesMax / 4

const electionMax = 10 * 365 * 24 * time.Hour // as good as never, and multiples of it do not overflow

// writeBytes returns the most that a message adds to its turn's batch.
func writeBytes(m rule.Message) int {
	switch m := m.Body.(type) {
	case replog.Propose:
		return len(m.Data)
	case Snapshot:
		return len(m.Data)
	case installSnapshot:
		if m.Done {
			return int(min(m.Offset, SnapshotBytesMax)) + len(m.Snapshot.Data)
		}
	case appendEntries:
		return entriesBytes(m.Entries)
	}
	return 0
}

func entriesBytes(es []Entry) (n int) {
	for i := range es {
		n += entryOverhead + len(es[i].Data)
	}
	return n
}
