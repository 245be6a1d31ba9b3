package folder

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
)

const (
	watchPause = 100 * time.Millisecond // between two looks at a store's files
	touchPause = 2 * time.Second        // see keepTouching
)

// keepTouching sets the time of the store's lock file until s ends, so that CheckUnwritten also notices a
// node that has nothing to write. It must not open that file, since closing it would release the lock.
func keepTouching(ctx context.Context, s *registry.Scope, dir string) error {
	return s.Daemon(ctx, "touch "+dir, func(ctx context.Context, ready func()) error {
		ready()
		for {
			if err := env.Sleep(ctx, touchPause); err != nil {
				return err
			}
			now := env.Now(ctx)
			_ = os.Chtimes(filepath.Join(StoreDir(dir), "LOCK"), now, now) // the node works without it
		}
	})
}

// IsOpenWithoutLock reports whether the store in a data directory was not closed, although no lock on that
// directory is visible. Its node has then crashed, or runs where its locks are hidden, or the directory is a copy.
func IsOpenWithoutLock(dir string) bool {
	marker, _ := os.ReadFile(filepath.Join(StoreDir(dir), "SYNOD")) // package pebble does not export its marker
	if !bytes.HasSuffix(marker, []byte(" open\n")) {
		return false
	}
	lock, err := TryLock(dir)
	if err == nil {
		_ = lock.Close() // nothing was written
	}
	return !errors.Is(err, ErrInUse)
}

// LastWritten returns the latest time at which a file of the store in a data directory has changed.
func LastWritten(dir string) (last time.Time) {
	for _, changed := range fileTimes(dir) {
		if changed.After(last) {
			last = changed
		}
	}
	return last
}

// fileTimes returns when each file of the store in a data directory has changed, by its name.
func fileTimes(dir string) map[string]time.Time {
	times := map[string]time.Time{}
	files, _ := os.ReadDir(StoreDir(dir)) // whoever opens the store reports the error
	for _, file := range files {
		if info, err := file.Info(); err == nil { // otherwise a writer has just deleted it
			times[file.Name()] = info.ModTime()
		}
	}
	return times
}

// CheckUnwritten watches the stores in data directories for a time, and returns ErrInUse as soon as one changes.
// It compares each file's time only with its earlier one, since the writer's clock may differ or have been set back.
func CheckUnwritten(ctx context.Context, wait time.Duration, dirs []string) error {
	before := map[string]map[string]time.Time{}
	for _, dir := range dirs {
		before[dir] = fileTimes(dir)
	}
	for ; wait > 0; wait -= watchPause {
		if err := env.Sleep(ctx, watchPause); err != nil {
			return err
		}
		for _, dir := range dirs {
			if !maps.EqualFunc(fileTimes(dir), before[dir], time.Time.Equal) {
				return fmt.Errorf("%s is %w, which writes to it without a visible lock, as a container can", StoreDir(dir), ErrInUse)
			}
		}
	}
	return nil
}
