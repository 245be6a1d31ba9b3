package process

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/internal/keyclaim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// DiskOf returns the disk of a store, or the zero Disk if it has none.
func DiskOf(st store.Store) store.Disk {
	if disk := st.Disk(); disk != nil {
		return *disk
	}
	return store.Disk{}
}

// The methods by which v0.10.0 found a store's disk. Pebble's store has them all.
type (
	hasDir     interface{ Dir() string }
	hasFailed  interface{ Failed(*stm.Tx) error }
	hasReclaim interface{ Reclaim(context.Context) error }
	hasSpace   interface {
		DiskSpace() (free, total uint64, err error)
	}
)

// CheckStore refuses a store that has one of Pebble's methods for its disk, but leaves it out of the result
// of Disk. A type that embeds store.Memory compiles that way, and would lose a guard without notice.
func CheckStore(st store.Store) error {
	root, _ := keyclaim.Locate(st)
	disk := DiskOf(st)
	var method, field string
	switch {
	case implements[hasDir](root) && disk.Dir == "":
		method, field = "Dir", "Dir"
	case implements[hasFailed](root) && disk.Failed == nil:
		method, field = "Failed", "Failed"
	case implements[hasSpace](root) && disk.Space == nil:
		method, field = "DiskSpace", "Space"
	case implements[hasReclaim](root) && disk.Reclaim == nil:
		method, field = "Reclaim", "Reclaim"
	default:
		return nil
	}
	return fmt.Errorf("the store, a %T, has the method %s, but guards use only its method Disk, which returns no %s; "+
		"return a store.Disk with that field, or delete the method %s if it only forwards", root, method, field, method)
}

func implements[I any](value any) bool {
	_, ok := value.(I)
	return ok
}
