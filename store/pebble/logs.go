package pebble

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"
)

// Pebble replays the write-ahead logs that it finds and does not notice a missing one. So an open
// store lists its logs in a file, before anything is written to a new log. A listed log must exist
// until the manifest says that it is flushed. Close removes the list; the seal takes over.
const (
	logListName     = "SYNOD.wal"
	logListBytesMax = 1 << 20
)

func encodeLogList(logs []uint64) string {
	var text []byte
	for _, n := range logs {
		text = fmt.Appendf(text, "%06d.log\n", n)
	}
	return fmt.Sprintf("%scrc32 %08x\n", text, crc32.ChecksumIEEE(text))
}

// listLogs durably records the logs that exist now. A failure fails the store.
func (f *fuse) listLogs() {
	f.pretend(func() error {
		names, err := f.List(f.dir)
		if err == nil {
			err = syncDir(f.FS, f.dir) // a power loss must not keep the list and lose a listed log
		}
		if err != nil {
			return err
		}
		return replaceFile(f.FS, f.dir, logListName, encodeLogList(fileNumbers(names, "", ".log")))
	})
}

// checkLogs returns an error if a store that was not closed lacks a log with unflushed writes.
func checkLogs(disk vfs.FS, dir string) error {
	names, err := disk.List(dir)
	if err != nil {
		return err
	}
	manifest, err := atomicfs.ReadMarker(disk, dir, "manifest")
	if err != nil {
		return err
	}
	first, err := firstUnflushedLog(disk, disk.PathJoin(dir, manifest))
	if err != nil {
		return err
	}
	text, err := readFile(disk, disk.PathJoin(dir, logListName), logListBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		return checkUnlistedLogs(names, manifest, first)
	}
	if err != nil {
		return err
	}
	listed, present := fileNumbers(strings.Fields(text), "", ".log"), fileNumbers(names, "", ".log")
	if encodeLogList(listed) != text {
		return fmt.Errorf("%s fails its checksum", logListName)
	}
	for _, n := range listed {
		if n >= first && !slices.Contains(present, n) {
			return missingLog(n)
		}
	}
	return nil
}

// checkUnlistedLogs infers what it can for a store left by a release that kept no list. Pebble
// numbers all files from one counter, and opens by making a log and then an options file.
func checkUnlistedLogs(names []string, manifest string, first uint64) error {
	logs := fileNumbers(names, "", ".log")
	opened := slices.Max(append(fileNumbers(names, "OPTIONS-", ""), 0))
	manifestNumber, _ := fileNumber(manifest, "MANIFEST-", "")
	switch {
	case first < opened: // nothing was flushed since the store was opened
		if !slices.ContainsFunc(logs, func(n uint64) bool { return n >= first && n < opened }) {
			return missingLog(opened - 1)
		}
	case manifestNumber > first && len(logs) > 0: // a flush during an interrupted open names a log that never exists
	case !slices.Contains(logs, first):
		return missingLog(first)
	}
	return nil
}

func missingLog(n uint64) error {
	return fmt.Errorf("write-ahead log %06d.log is missing, and with it writes that were reported durable: "+
		"put the file back, or restore a checkpoint", n)
}

// firstUnflushedLog reads from a manifest the number below which logs are obsolete. Pebble does not
// export it. An edit begins with an optional comparer name and an optional log number.
func firstUnflushedLog(disk vfs.FS, path string) (first uint64, err error) {
	const tagComparer, tagLogNumber = 1, 2
	f, err := disk.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	for edits := record.NewReader(f, 0); ; {
		var edit []byte
		r, err := edits.Next()
		if err == nil {
			edit, err = io.ReadAll(r)
		}
		if err == io.EOF || record.IsInvalidRecord(err) { // pebble stops here too
			return first, nil
		}
		if err != nil {
			return 0, err
		}
		if len(edit) > 1 && edit[0] == tagComparer {
			edit = edit[min(len(edit), 2+int(edit[1])):] // the name is shorter than 128 bytes
		}
		if len(edit) > 1 && edit[0] == tagLogNumber {
			first, _ = binary.Uvarint(edit[1:])
		}
	}
}
