package pebble

import "github.com/cockroachdb/pebble/v2/vfs"

// Zeros are written paddingBytes at a time, and only while the average sync is at most smallSyncBytes.
// For larger syncs, writing everything twice costs more than it saves.
const (
	paddingBytes   = 256 << 10
	smallSyncBytes = 32 << 10
)

// paddedLog is a log file that keeps zeros ahead of its end. A sync of bytes that overwrite them
// changes no file metadata, and so avoids a commit of the file system's journal. Pebble reads zeros
// as the end of a log, and never writes and syncs a log concurrently.
type paddedLog struct {
	vfs.File
	end     int64 // of pebble's data
	size    int64 // where the zeros end
	synced  int64 // end, at the last sync
	average int64 // moving average of the bytes per sync

	onSync func(end int64) // called after each sync
}

func (l *paddedLog) Write(p []byte) (int, error) {
	n, err := l.File.Write(p)
	l.end += int64(n)
	return n, err
}

func (l *paddedLog) SyncData() error {
	added := l.end - l.synced
	l.synced, l.average = l.end, l.average+(added-l.average)/4
	closing := added < chunkHeaderBytes // only the trailer is that short
	if l.end > l.size && l.average <= smallSyncBytes && !closing {
		if _, err := l.WriteAt(make([]byte, paddingBytes), l.end); err != nil {
			return err
		}
		l.size = l.end + paddingBytes
	}
	if err := l.File.SyncData(); err != nil {
		return err
	}
	l.onSync(l.end)
	return nil
}
