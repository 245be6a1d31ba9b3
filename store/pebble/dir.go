package pebble

import (
	"errors"
	"io/fs"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// makeDir makes a directory and its missing parents, for their owner alone. It syncs the parent of each,
// or a power loss could take the whole store, and the next Open would make an empty one.
func makeDir(disk vfs.FS, dir string) error {
	parent := disk.PathDir(dir)
	if _, err := disk.Stat(dir); !errors.Is(err, fs.ErrNotExist) || parent == dir {
		return err
	}
	if err := makeDir(disk, parent); err != nil {
		return err
	}
	if err := disk.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return syncDir(disk, parent)
}

// shutOutOthers takes all rights to a directory from users outside its group. The group keeps its rights, and
// the files their modes, because backup jobs and Kubernetes's fsGroup need them.
func shutOutOthers(disk vfs.FS, dir string) {
	const others = 0o007
	if disk != vfs.Default { // a vfs.FS cannot change modes
		return
	}
	if info, err := os.Stat(dir); err == nil && info.Mode()&others != 0 {
		_ = os.Chmod(dir, info.Mode()&^others) // it fails on a volume that has another owner, which must still open
	}
}
