package pebble

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"slices"

	cockroach "github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/synodkit/synod/store"
)

// View calls f with a store that is not open, after the checks of [Open]. That store refuses Apply, and
// is valid only during the call. View creates and changes no file, except the lock file on Windows.
//
// The error is that of f, one of Open, or [fs.ErrNotExist] if dir holds no store. It is [ErrLocked] also
// if the store's files change during the call, as under a writer whose lock does not reach this machine.
// That writer is not disturbed, but what f has read must be discarded.
func View(ctx context.Context, dir string, cfg Config, f func(context.Context, store.Store) error) error {
	var result error
	err := withoutWriting(ctx, dir, cfg, func(db *database, p *cockroach.DB, _ *cockroach.Options) error {
		db.pebble = p
		defer db.dismissReaders()
		result = f(ctx, viewed{db})
		return nil
	})
	if err != nil {
		return err
	}
	return result
}

// viewed is the store of a View.
type viewed struct{ db *database }

func (v viewed) Get(key []byte) ([]byte, error) { return v.db.Get(key) }

func (v viewed) Scan(from, to []byte) iter.Seq2[store.Entry, error] { return v.db.Scan(from, to) }

func (v viewed) Apply(context.Context, *store.Batch, store.Durability) (*store.Ticket, error) {
	return nil, fmt.Errorf("pebble: %s is open for reading only", v.db.dir)
}

// Disk returns nil, because a view takes no writes to guard.
func (viewed) Disk() *store.Disk { return nil }

// Close does nothing, because View closes the store.
func (viewed) Close() error { return nil }

// withoutWriting checks a store that is not open, and calls read while pebble has it open for reading.
func withoutWriting(ctx context.Context, dir string, cfg Config, read deepCheck) error {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return err
	}
	if _, err := existingMarker(cfg.fs, dir); err != nil {
		return err
	}
	if dir, err = resolveDir(cfg.fs, dir); err != nil {
		return err
	}
	lock, err := lockDir(cfg.fs, dir, lockForReading)
	if err != nil {
		return err
	}
	defer lock.Close() // nothing was written, so its error would mean nothing
	before, err := fileStates(cfg.fs, dir)
	if err != nil {
		return err
	}
	marker, err := existingMarker(cfg.fs, dir) // again: it may have changed before the lock
	if err == nil {
		err = newDB(ctx, dir, cfg).verify(cfg, lock, marker, read)
	}
	after, unknown := fileStates(cfg.fs, dir)
	if unknown != nil {
		return unknown
	}
	// Files that were read at different moments can look damaged, or hide a hole.
	if !slices.Equal(before, after) {
		return fmt.Errorf("%w: %s: its files changed while they were read", ErrLocked, dir)
	}
	return err
}

// existingMarker is readMarker for a store that must exist.
func existingMarker(disk vfs.FS, dir string) (string, error) {
	marker, err := readMarker(disk, dir)
	if err == nil && (marker == "" || marker == markerCreating) {
		return "", fmt.Errorf("pebble: %s holds no store: %w", dir, fs.ErrNotExist)
	}
	return marker, err
}

// fileState is what a write to a file changes.
type fileState struct {
	name           string
	size, modified int64
}

// fileStates describes pebble's files in dir, in the order of their names.
func fileStates(disk vfs.FS, dir string) ([]fileState, error) {
	names, err := engineFiles(disk, dir)
	if err != nil {
		return nil, fmt.Errorf("pebble: open %s: %w", dir, err)
	}
	var states []fileState
	for _, name := range names {
		info, err := disk.Stat(disk.PathJoin(dir, name))
		if errors.Is(err, fs.ErrNotExist) { // a writer has deleted it meanwhile
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("pebble: open %s: %w", dir, err)
		}
		states = append(states, fileState{name, info.Size(), info.ModTime().UnixNano()})
	}
	return states, nil
}
