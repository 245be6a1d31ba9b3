package pebble

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"
)

// firstManifest is the manifest of a new store. It holds only a snapshot.
const firstManifest = "MANIFEST-000001"

// manifest is what the checks of the logs need from pebble's current manifest, a list of edits.
type manifest struct {
	name     string
	firstLog uint64 // logs with a lower number are flushed
	cut      bool   // an invalid edit ends the list: a torn write, or damage
}

// readManifest reads the current manifest up to its first invalid edit, as pebble does.
func readManifest(disk vfs.FS, dir string) (m manifest, err error) {
	if m.name, err = atomicfs.ReadMarker(disk, dir, "manifest"); err != nil {
		return m, err
	}
	if m.name == "" {
		return m, errors.New("the file marker.manifest is missing")
	}
	f, err := disk.Open(disk.PathJoin(dir, m.name))
	if err != nil {
		return m, err
	}
	defer f.Close()
	for edits, count := record.NewReader(f, 0), 0; ; count++ {
		var edit []byte
		r, err := edits.Next()
		if err == nil {
			edit, err = io.ReadAll(r)
		}
		m.cut = record.IsInvalidRecord(err)
		switch {
		case count < 2 && (m.cut || err == io.EOF && m.name != firstManifest):
			// A snapshot and one edit are synced before a manifest becomes current.
			return m, fmt.Errorf("%s is damaged in edit %d", m.name, count+1)
		case m.cut || err == io.EOF:
			return m, nil
		case err != nil:
			return m, err
		}
		if n, ok := firstLogOf(edit); ok {
			m.firstLog = n
		}
	}
}

// firstLogOf returns the log number that an edit sets. Pebble does not export its decoder. An edit
// begins with an optional comparer name and an optional log number.
func firstLogOf(edit []byte) (uint64, bool) {
	const tagComparer, tagLogNumber = 1, 2
	if len(edit) > 1 && edit[0] == tagComparer {
		edit = edit[min(len(edit), 2+int(edit[1])):] // the name is shorter than 128 bytes
	}
	if len(edit) < 2 || edit[0] != tagLogNumber {
		return 0, false
	}
	n, _ := binary.Uvarint(edit[1:])
	return n, true
}

// isManifest reports whether a file is a manifest, or the marker that names the current one.
func isManifest(name string) bool {
	return strings.HasPrefix(name, "MANIFEST-") || strings.HasPrefix(name, "marker.manifest.")
}

// syncBeforeMarker syncs the directory if path names a manifest marker. Pebble creates a manifest, creates
// its marker and removes the old marker, with one sync at the end. A power loss must not reorder these.
func (f *fuse) syncBeforeMarker(path string) {
	if strings.HasPrefix(f.PathBase(path), "marker.manifest.") {
		f.pretend(func() error { return syncDir(f.FS, f.dir) })
	}
}
