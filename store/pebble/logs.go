package pebble

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble replays the write-ahead logs that it finds and does not notice a missing one. So an open
// store lists its logs in a file, before anything is written to a new log. A listed log must exist
// until the manifest says that it is flushed. The list outlives Close, because the seal
// covers only what is on the disk by then.
const (
	logListName     = "SYNOD.wal"
	logListBytesMax = 1 << 20
	logListMax      = 1024 // far more logs than can be unflushed
)

// logName returns pebble's name of a log.
func logName(n uint64) string { return fmt.Sprintf("%06d%s", n, engineLogEnding) }

func encodeLogList(logs []uint64) string {
	var text []byte
	for _, n := range logs {
		text = fmt.Appendln(text, logName(n))
	}
	return fmt.Sprintf("%scrc32 %08x\n", text, crc32.ChecksumIEEE(text))
}

// listLogs durably records the logs that exist now, and those that it has recorded before: a log that
// has vanished must stay in the list. A failure fails the store.
func (f *fuse) listLogs() {
	f.pretend(func() error {
		names, err := f.List(f.dir)
		if err == nil {
			err = syncDir(f.FS, f.dir) // a power loss must not keep the list and lose a listed log
		}
		if err != nil {
			return err
		}
		logs := append(fileNumbers(names, "", engineLogEnding), f.logs...)
		slices.Sort(logs)
		logs = slices.Compact(logs)
		f.logs = logs[max(0, len(logs)-logListMax):]
		return replaceFile(f.FS, f.dir, logListName, encodeLogList(f.logs))
	})
}

// checkLogs returns an error if a log with unflushed writes is missing or damaged. Otherwise it returns
// what pebble must not replay. Only in a store that was not closed may the newest log be incomplete.
func checkLogs(disk vfs.FS, dir string, closed bool) (staleTail, error) {
	recorded, err := readLogEnd(disk, dir) // first, or a writer whose lock is hidden could move it beyond the logs
	if err != nil {
		return staleTail{}, err
	}
	names, err := disk.List(dir)
	if err != nil {
		return staleTail{}, err
	}
	m, err := readManifest(disk, dir)
	if err != nil {
		return staleTail{}, err
	}
	logs := slices.DeleteFunc(fileNumbers(names, "", engineLogEnding), func(n uint64) bool { return n < m.firstLog })
	err = checkListedLogs(disk, dir, logs, m)
	if hasList := !errors.Is(err, fs.ErrNotExist); err == nil || !hasList {
		err = checkFirstLog(names, logs, m, hasList)
	}
	if err == nil && recorded.log > 0 { // an interrupted copy over an older store can leave an older list
		err = checkPresent(recorded.log, logs, m)
	}
	if err != nil || len(logs) == 0 {
		return staleTail{}, err
	}
	for _, n := range logs[:len(logs)-1] {
		if err := checkClosedLog(disk, dir, n); err != nil {
			return staleTail{}, err
		}
	}
	newest := logs[len(logs)-1]
	if closed {
		return staleTail{}, checkClosedLog(disk, dir, newest)
	}
	return checkNewestLog(disk, dir, newest, recorded)
}

// checkListedLogs returns an error if a listed log is neither present nor flushed.
func checkListedLogs(disk vfs.FS, dir string, present []uint64, m manifest) error {
	text, err := readFile(disk, disk.PathJoin(dir, logListName), logListBytesMax)
	if err != nil {
		return err
	}
	listed := fileNumbers(strings.Fields(text), "", engineLogEnding)
	if encodeLogList(listed) != text {
		return fmt.Errorf("%s fails its checksum", logListName)
	}
	for _, n := range listed {
		if err := checkPresent(n, present, m); err != nil {
			return err
		}
	}
	return nil
}

// checkPresent returns an error if a log that has existed is neither present nor flushed.
func checkPresent(log uint64, present []uint64, m manifest) error {
	switch {
	case log < m.firstLog || slices.Contains(present, log):
		return nil
	case m.cut:
		return lostEdit(m, log)
	}
	return missingLog(log)
}

// checkFirstLog returns an error if the oldest log that the manifest needs is missing. This is the only
// check for a store left by a release that kept no list. It also notices a manifest that has lost edits:
// flushed logs are replaced oldest first, so if that log remains, replay restores all that was flushed.
//
// Pebble numbers all files from one counter. It opens by flushing any old logs to a new manifest, which
// names a log that never exists, and then makes a log and an options file.
func checkFirstLog(names []string, unflushed []uint64, m manifest, hasList bool) error {
	opened := slices.Max(append(fileNumbers(names, "OPTIONS-", ""), 0))
	manifestNumber, _ := fileNumber(m.name, "MANIFEST-", "")
	wanted := m.firstLog
	switch {
	case m.firstLog < opened: // nothing was flushed since the store was opened
		if len(unflushed) > 0 && unflushed[0] < opened {
			return nil
		}
		wanted = opened - 1
	case manifestNumber > m.firstLog && !m.cut && len(unflushed) <= 1:
		// An interrupted open. Replacing a log would have left two: the new one and the one closed before.
		return nil
	case slices.Contains(unflushed, wanted):
		return nil
	}
	if m.cut || hasList {
		return lostEdit(m, wanted)
	}
	return missingLog(wanted)
}

func lostEdit(m manifest, log uint64) error {
	return fmt.Errorf("%s is damaged: it has lost the edit that flushed %s", m.name, logName(log))
}

func missingLog(n uint64) error {
	return fmt.Errorf("write-ahead log %s is missing, and with it writes that were reported durable", logName(n))
}
