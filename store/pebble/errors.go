package pebble

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	cockroach "github.com/cockroachdb/pebble/v2"

	"github.com/synodkit/synod/internal/damage"
)

// Errors of Open, and of reading. Each comes wrapped with the directory and the cause.
var (
	ErrLocked  = errors.New("pebble: directory in use by another process or store")
	ErrCorrupt = damage.ErrCorrupt
	ErrForeign = errors.New("pebble: directory holds something else")
	ErrVersion = errors.New("pebble: written by another version")
)

// openError reports a failure to open a store that has just passed verification.
func openError(dir string, err error) error {
	if cockroach.IsCorruptionError(err) {
		return corrupt(dir, err)
	}
	return fmt.Errorf("pebble: open %s: %w", dir, err)
}

func corrupt(dir string, err error) error { return fmt.Errorf("%w: %s: %w", ErrCorrupt, dir, err) }

// isDamage reports whether an error of a running pebble means that a file is damaged, cut short or gone.
// Other errors of the operating system may pass.
func isDamage(err error) bool {
	return cockroach.IsCorruptionError(err) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, fs.ErrNotExist)
}

// backgroundError is the failure that an error of a flush or a compaction causes.
func backgroundError(dir string, err error) error {
	if isDamage(err) {
		return corrupt(dir, err)
	}
	return err
}

// readError is what Get and Scan report of an error of pebble's.
func (db *database) readError(err error) error {
	if isDamage(err) {
		err = corrupt(db.dir, err)
		db.fuse.blow(err)
	}
	if cause := db.fuse.cause(); cause != nil {
		return cause
	}
	return fmt.Errorf("pebble: read %s: %w", db.dir, err)
}
