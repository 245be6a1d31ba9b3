package pebble

import "github.com/cockroachdb/pebble/v2/vfs"

// DiskSpace returns the bytes that this process may still use on the store's disk, and the disk's size.
func (db *DB) DiskSpace() (free, total uint64, err error) { return db.Disk().Space() }

func (db *database) space() (free, total uint64, err error) {
	usage, err := vfs.Default.GetDiskUsage(db.Dir())
	return usage.AvailBytes, usage.TotalBytes, err
}
