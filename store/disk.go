package store

import (
	"context"

	"github.com/synodkit/synod/stm"
)

// Disk is what a node or a service needs from the disk beneath a [Store], to guard that store. Each field may
// be zero, which turns its guard off. The functions are safe for concurrent use.
type Disk struct {
	// Dir is the store's directory. Beside it, a member keeps the generation file by which it refuses an emptied
	// or older store: see package node/recovery.
	Dir string

	// Failed returns why the store has failed for good, or nil. A member then stops, even if it has nothing to write.
	Failed func(*stm.Tx) error

	// Space returns the bytes that the store may still use on the disk, and the disk's size.
	Space func() (free, total uint64, err error)

	// Reclaim gives the space of deleted and overwritten values back to the disk. Set it for a store that
	// frees that space late. A service leaves such a store more room to work.
	Reclaim func(context.Context) error
}
