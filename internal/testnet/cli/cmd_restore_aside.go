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
	entries, _ := os.ReadDir(dir) // opening it reports any error
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool {
		return strings.HasPrefix(e.Name(), ".") || e.Name() == "lost+found"
	})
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
		err = moveEntries(old, dir, entries)
	}
	if err != nil {
		return fmt.Errorf("--replace: %w", err)
	}
	o.oldStore = old
	o.reportOldStore(old)
	return nil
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

// moveEntries moves entries of from to a new directory.
func moveEntries(to, from string, entries []fs.DirEntry) error {
	if err := os.Mkdir(to, 0o700); err != nil {
		return err
	}
	for _, e := range entries {
		if err := os.Rename(filepath.Join(from, e.Name()), filepath.Join(to, e.Name())); err != nil {
			return err
		}
	}
	return nil
}
