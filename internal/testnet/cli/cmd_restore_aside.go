package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/synodkit/synod/store/pebble"
)

// moveAside renames a store, if there is one. A link or a mount point stays, so that the new store is
// on the same volume, and the old files go to a hidden directory in it. That is impossible beside
// unrelated files, which must stay. The caller holds the folder's lock.
func (o *restoreOptions) moveAside(dir string) error {
	entries, _ := visibleEntries(dir) // opening it reports any error
	if len(entries) == 0 {
		return nil
	}
	old := unusedName(dir + ".old-")
	unrelated, err := pebble.UnrelatedFiles(dir)
	if err != nil {
		return fmt.Errorf("--replace: %w", err)
	}
	if len(unrelated) > 0 {
		if err := os.Rename(dir, old); err != nil {
			return fmt.Errorf("--replace: %w; move unrelated files such as %q out of it first", err, unrelated[0])
		}
		o.oldStore = old
		o.warn("the old store is in %s, beside unrelated files such as %q; %s is now a plain directory", old, unrelated[0], dir)
		return nil
	}
	_, err = os.Readlink(dir)
	linked := err == nil
	if !linked {
		err = os.Rename(dir, old)
	}
	if linked || errors.Is(err, syscall.EBUSY) {
		old = unusedName(filepath.Join(dir, ".old-"))
		if err = os.Mkdir(old, 0o700); err == nil {
			err = moveEntries(old, dir, entries)
		}
	}
	if err != nil {
		return fmt.Errorf("--replace: %w", err)
	}
	o.oldStore = old
	o.reportOldStore(old)
	return nil
}

// undoMove follows a restore that has failed after moveAside.
func (o *restoreOptions) undoMove(dir string) {
	if err := putBack(dir, o.oldStore); err != nil {
		o.warn("nothing is restored, and the old store could not be moved back from %s: %v", o.oldStore, err)
		return
	}
	o.warn("nothing is restored, so the old store is back in %s", dir)
}

// putBack deletes the unfinished store in dir, and returns the one that moveAside has moved to old.
func putBack(dir, old string) error {
	unfinished, err := visibleEntries(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range unfinished {
		if err := os.Remove(filepath.Join(dir, e.Name())); err != nil {
			return err
		}
	}
	if filepath.Dir(old) != filepath.Clean(dir) {
		_ = os.Remove(dir) // Rename reports it if it stays
		return os.Rename(old, dir)
	}
	entries, err := os.ReadDir(old)
	if err != nil {
		return err
	}
	if err := moveEntries(dir, old, entries); err != nil {
		return err
	}
	return os.Remove(old)
}

// reportOldStore advises deleting the directory unless hidden files have moved with the store.
func (o *restoreOptions) reportOldStore(old string) {
	entries, _ := os.ReadDir(old) // it was readable before the move
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), ".") {
			o.warn("the old store is in %s, beside unrelated files such as %q", old, e.Name())
			return
		}
	}
	o.warn("the old store is in %s: delete it once the node runs", old)
}

// unusedName returns prefix with the lowest number that names no file.
func unusedName(prefix string) string {
	for i := 1; ; i++ {
		name := fmt.Sprint(prefix, i)
		if _, err := os.Lstat(name); err != nil {
			return name
		}
	}
}

// visibleEntries lists dir without the hidden files and the file system's own.
func visibleEntries(dir string) ([]fs.DirEntry, error) {
	entries, err := os.ReadDir(dir)
	return slices.DeleteFunc(entries, func(e fs.DirEntry) bool {
		return strings.HasPrefix(e.Name(), ".") || e.Name() == "lost+found"
	}), err
}

// moveEntries moves entries of from to another directory.
func moveEntries(to, from string, entries []fs.DirEntry) error {
	for _, e := range entries {
		if err := os.Rename(filepath.Join(from, e.Name()), filepath.Join(to, e.Name())); err != nil {
			return err
		}
	}
	return nil
}
