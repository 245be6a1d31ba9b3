package pebble

import (
	"errors"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble calls its write-ahead logs *.log, which cleaning jobs delete, rotate and compress. So they have
// another ending on the disk. All code above renamedLogs uses pebble's names, and so do the list of
// logs and the seal.
const (
	engineLogEnding = ".log"
	storedLogEnding = ".wal"
)

// renamedLogs creates logs with the stored ending. It also finds those with pebble's ending, which v0.9.0
// was the last release to write. Pebble replays and deletes them in Open, so no file is ever renamed.
type renamedLogs struct{ vfs.FS }

// withEnding returns the path of a log with another ending, and any other path as it is.
func withEnding(path, from, to string) string {
	if _, isLog := fileNumber(filepath.Base(path), "", from); isLog {
		return strings.TrimSuffix(path, from) + to
	}
	return path
}

func storedPath(path string) string { return withEnding(path, engineLogEnding, storedLogEnding) }

// find returns the path on the disk of an existing file.
func (r renamedLogs) find(path string) string {
	stored := storedPath(path)
	if stored == path {
		return path
	}
	if _, err := r.FS.Stat(stored); errors.Is(err, fs.ErrNotExist) {
		if _, err := r.FS.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			return path
		}
	}
	return stored
}

func (r renamedLogs) Create(path string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return r.FS.Create(storedPath(path), c)
}

func (r renamedLogs) Open(path string, o ...vfs.OpenOption) (vfs.File, error) {
	return r.FS.Open(r.find(path), o...)
}

func (r renamedLogs) OpenReadWrite(path string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	return r.FS.OpenReadWrite(r.find(path), c, o...)
}

func (r renamedLogs) Stat(path string) (vfs.FileInfo, error) { return r.FS.Stat(r.find(path)) }

func (r renamedLogs) Remove(path string) error { return r.FS.Remove(r.find(path)) }

func (r renamedLogs) List(dir string) ([]string, error) {
	names, err := r.FS.List(dir)
	for i, name := range names {
		names[i] = withEnding(name, storedLogEnding, engineLogEnding)
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// withStoredNames makes an error name the logs of dir as the disk does. It changes the text, because
// pebble's own errors name logs too.
func withStoredNames(disk vfs.FS, dir string, err error) error {
	names, _ := disk.List(dir) // err is the one to report
	// A directory without these is of an earlier release, so that a missing log had pebble's ending.
	if !slices.Contains(names, logEndName) && len(fileNumbers(names, "", storedLogEnding)) == 0 {
		return err
	}
	text := regexp.MustCompile(`\b\d{6,}\.log\b`).ReplaceAllStringFunc(err.Error(), func(name string) string {
		return disk.PathBase(renamedLogs{disk}.find(disk.PathJoin(dir, name)))
	})
	return rewordedError{text, err}
}

type rewordedError struct {
	text  string
	cause error
}

func (e rewordedError) Error() string { return e.text }
func (e rewordedError) Unwrap() error { return e.cause }
