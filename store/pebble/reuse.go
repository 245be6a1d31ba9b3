package pebble

import (
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble writes a new log over a flushed one. After a crash it reads past the last write into the old
// contents, and relies on the log number in a chunk's header to stop. But it also accepts legacy
// headers, which have no number, so a stored value in the form of a chunk is replayed as a write.

// ReuseForWrite replaces a flushed log with an empty one.
func (f *fuse) ReuseForWrite(oldname, newname string, c vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.Create(newname, c)
	if err == nil {
		f.pretend(func() error { return f.FS.Remove(oldname) })
	}
	return file, err
}

// staleTail is the end of a log that an earlier release reused, if it starts like a legacy chunk.
// The zero value means that there is none.
type staleTail struct {
	path   string
	offset int64
}

// Open hides the stale tail from pebble, which replays a log with Read.
func (f *fuse) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.FS.Open(name, o...)
	if err != nil || name != f.stale.path {
		return file, err
	}
	return limitedFile{file, io.LimitReader(file, f.stale.offset)}, nil
}

type limitedFile struct {
	vfs.File
	prefix io.Reader
}

func (f limitedFile) Read(p []byte) (int, error) { return f.prefix.Read(p) }
