package pebble

import (
	"errors"
	"io"
	"io/fs"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// watchedFS remembers the first read that the operating system failed. Pebble turns some of those
// errors into text, after which a lack of permissions or descriptors looks like corruption.
type watchedFS struct {
	vfs.FS
	fault atomic.Pointer[error]
}

func (w *watchedFS) note(err error) error {
	if err != nil && err != io.EOF && !errors.Is(err, fs.ErrNotExist) {
		w.fault.CompareAndSwap(nil, &err)
	}
	return err
}

func (w *watchedFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := w.FS.Open(name, o...)
	if err != nil {
		return nil, w.note(err)
	}
	return watchedFile{f, w}, nil
}

func (w *watchedFS) OpenDir(name string) (vfs.File, error) {
	f, err := w.FS.OpenDir(name)
	return f, w.note(err)
}

func (w *watchedFS) List(dir string) ([]string, error) {
	names, err := w.FS.List(dir)
	return names, w.note(err)
}

func (w *watchedFS) Stat(name string) (vfs.FileInfo, error) {
	info, err := w.FS.Stat(name)
	return info, w.note(err)
}

type watchedFile struct {
	vfs.File
	disk *watchedFS
}

func (f watchedFile) Read(p []byte) (int, error) {
	n, err := f.File.Read(p)
	return n, f.disk.note(err)
}

func (f watchedFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(p, offset)
	return n, f.disk.note(err)
}

func (f watchedFile) Stat() (vfs.FileInfo, error) {
	info, err := f.File.Stat()
	return info, f.disk.note(err)
}
