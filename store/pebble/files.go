package pebble

import (
	"errors"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Exists reports whether dir holds any file of a store, sound or not. It changes nothing.
func Exists(dir string) (bool, error) {
	names, err := vfs.Default.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return slices.Contains(names, markerName) || slices.ContainsFunc(names, isEngineFile), err
}

// IsStoreFile reports whether a store of any release gives such a name to a file in its directory.
func IsStoreFile(name string) bool { return isEngineFile(name) || isOwnFile(name) }

// UnrelatedFiles returns the sorted names in dir that belong neither to a store nor to the operating
// system. An existing store ignores them, but a new one cannot be created beside them.
func UnrelatedFiles(dir string) ([]string, error) {
	names, err := vfs.Default.List(dir)
	names = slices.DeleteFunc(names, func(name string) bool { return IsStoreFile(name) || isSystemFile(name) })
	slices.Sort(names)
	return names, err
}

// fileNumber returns the number between prefix and suffix, if name has that form.
func fileNumber(name, prefix, suffix string) (uint64, bool) {
	name, begins := strings.CutPrefix(name, prefix)
	name, ends := strings.CutSuffix(name, suffix)
	n, err := strconv.ParseUint(name, 10, 64)
	return n, begins && ends && err == nil && len(name) >= 6 // pebble pads to six digits
}

// fileNumbers returns the numbers of the names that have a form, in ascending order.
func fileNumbers(names []string, prefix, suffix string) []uint64 {
	var numbers []uint64
	for _, name := range names {
		if n, ok := fileNumber(name, prefix, suffix); ok {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers
}

// isEngineFile reports whether one of pebble's files has such a name, in pebble or on the disk.
func isEngineFile(name string) bool {
	if parts := strings.Split(name, "."); len(parts) == 4 && parts[0] == "marker" { // marker.NAME.NUMBER.VALUE
		_, numbered := fileNumber(parts[2], "", "")
		_, err := strconv.ParseUint(strings.TrimPrefix(parts[3], "MANIFEST-"), 10, 64)
		return numbered && err == nil
	}
	forms := [][2]string{
		{"", engineLogEnding}, {"", storedLogEnding}, {"", ".sst"}, {"", ".blob"},
		{"MANIFEST-", ""}, {"OPTIONS-", ""}, {"temporary.", ".dbtmp"},
	}
	return slices.ContainsFunc(forms, func(form [2]string) bool {
		_, ok := fileNumber(name, form[0], form[1])
		return ok
	})
}

// isOwnFile reports whether name is the lock or one of the files that this package adds to pebble's.
func isOwnFile(name string) bool {
	base := strings.TrimSuffix(name, ".tmp")
	return name == lockName || base == markerName || base == logListName || name == logEndName
}

// isSystemFile reports whether operating systems put such a name into otherwise empty directories.
func isSystemFile(name string) bool {
	known := []string{"lost+found", "thumbs.db", "desktop.ini", "system volume information", "$recycle.bin", "@eadir"}
	return strings.HasPrefix(name, ".") || slices.Contains(known, strings.ToLower(name))
}

// engineFiles returns the sorted names of pebble's files in dir.
func engineFiles(disk vfs.FS, dir string) ([]string, error) {
	names, err := disk.List(dir)
	names = slices.DeleteFunc(names, func(name string) bool { return !isEngineFile(name) })
	slices.Sort(names)
	return names, err
}

// List hides unrelated files from pebble, which misreads names such as "marker.txt" and "1.log".
func (f *fuse) List(dir string) ([]string, error) { return engineFiles(f.FS, dir) }

// readFile returns up to limit bytes of a file.
func readFile(disk vfs.FS, path string, limit int64) (string, error) {
	f, err := disk.Open(path)
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(io.LimitReader(f, limit))
	return string(text), errors.Join(err, f.Close())
}
