package process

import (
	"context"
	"fmt"
	"path/filepath"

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
// So would a wrapper whose Dir differs from its store's, since v0.10.0 kept the generation file beside the former.
func CheckStore(st store.Store) error {
	root, _ := keyclaim.Locate(st)
	disk := DiskOf(st)
	if located, ok := root.(hasDir); ok && resolveParent(located.Dir()) != resolveParent(disk.Dir) {
		return fmt.Errorf("the store, a %T, has the method Dir, which returns %q, but guards use only its method Disk, whose Dir is %q; "+
			"return a store.Disk with the former, so that the generation file stays where it is", root, located.Dir(), disk.Dir)
	}
	var method, field string
	switch {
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

// resolveParent gives two names of a directory the same result if they have the same generation file.
// It leaves the last element alone, because that file lies beside a symbolic link, and not beside its target.
func resolveParent(dir string) string {
	abs, err := filepath.Abs(dir)
	if dir == "" || err != nil {
		return dir
	}
	parent, err := filepath.EvalSymlinks(filepath.Dir(abs))
	if err != nil { // a store on another kind of file system has only its name
		return abs
	}
	return filepath.Join(parent, filepath.Base(abs))
}

func implements[I any](value any) bool {
	_, ok := value.(I)
	return ok
}
