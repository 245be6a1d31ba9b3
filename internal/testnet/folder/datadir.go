package folder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/synodkit/synod/internal/durable"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testnet/replica"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store/pebble"
)

// ListenNode is [Listen] for a node that may have a separate data directory. Such a node also locks
// its folder and leaves notes there, for the commands that are given only the folder.
func ListenNode(ctx context.Context, s *registry.Scope, n home.Node, cfg replica.Config, stderr io.Writer) (*replica.Replica, error) {
	cfg.StateFile = filepath.Join(n.Dir, home.StateFile)
	if sameDir(n.Dir, n.Data) {
		return Listen(ctx, s, n.Data, cfg, stderr)
	}
	data, err := filepath.Abs(n.Data)
	if err != nil {
		return nil, err
	}
	// A folder that cannot be listed cannot be locked, and its files may be readable all the same.
	if err := lockIn(s, n.Dir); err != nil && !errors.Is(err, fs.ErrPermission) {
		return nil, err
	}
	if err := InheritGeneration(Place{Home: n.Dir, Data: n.Data}); err != nil {
		return nil, err
	}
	r, err := Listen(ctx, s, n.Data, withRemedies(cfg, Place{Home: n.Dir, Data: n.Data}), stderr)
	if err != nil {
		return nil, err
	}
	noteEndpoints(n.Dir, r, data)
	markUsed(n)
	return r, nil
}

func sameDir(a, b string) bool {
	first, firstErr := os.Stat(a)
	second, secondErr := os.Stat(b)
	return firstErr == nil && secondErr == nil && os.SameFile(first, second)
}

// InheritGeneration passes the generation of a folder's store on to a data directory in which no node
// has run yet. An older copy of that store is then refused there, and a restored one counts as newer.
func InheritGeneration(at Place) error {
	if at.Data == "" || !hasStore(at.Home) || LastEndpoints(at.Home).Data != "" || LastEndpoints(at.Data).URL != "" {
		return nil
	}
	ours, _ := recovery.Generation(GuardFile(at.Home))
	theirs, err := recovery.Generation(GuardFile(at.Data))
	if ours <= theirs || err != nil && !errors.Is(err, fs.ErrNotExist) { // the guard reports an unreadable file
		return nil
	}
	content, err := os.ReadFile(GuardFile(at.Home))
	if err != nil {
		return err
	}
	// By the first file, process.UsedEra knows that the second is a copy, which may lack later eras.
	if err := durable.Update(GuardFile(at.Data)+".backup", content); err != nil {
		return err
	}
	return durable.Update(GuardFile(at.Data), content)
}

// markUsed notes in a writable folder that its node has run with a separate data directory, so that
// a start without that directory is refused. A store that is left in the folder becomes stale.
func markUsed(n home.Node) {
	ours, _ := recovery.Generation(GuardFile(n.Dir))
	theirs, _ := recovery.Generation(GuardFile(n.Data))
	switch { // with a read-only folder, only peers notice
	case n.Keys.Leader.IsZero():
	case theirs > ours && hasStore(n.Dir):
		if content, err := os.ReadFile(GuardFile(n.Data)); err == nil {
			_ = durable.Update(GuardFile(n.Dir), content)
		}
	case ours == 0:
		_ = os.WriteFile(GuardFile(n.Dir), []byte("1\n"), 0o644)
	}
}

// DataElsewhere returns the separate data directory that the node in dir last ran with, or "" if it
// had none, or if that holds neither a store nor a record of one.
func DataElsewhere(dir string) string {
	data := LastEndpoints(dir).Data
	for _, path := range []string{StoreDir(data), GuardFile(data)} {
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			return data
		}
	}
	return ""
}

// CheckPlace refuses a place without a store, or with an older one, while the directory that the node
// last ran with holds its store. Such a node has lost nothing, and must not be told to restore.
func CheckPlace(at Place) error {
	given, elsewhere := cmp.Or(at.Data, at.Home), DataElsewhere(at.Home)
	last := cmp.Or(elsewhere, at.Home)
	if sameDir(given, last) || !hasStore(last) {
		return nil
	}
	if elsewhere == "" && LastEndpoints(at.Home).Data != "" { // that directory is gone, and the folder's store may be older
		return nil
	}
	if hasStore(given) {
		ours, _ := recovery.Generation(GuardFile(given))
		theirs, _ := recovery.Generation(GuardFile(last))
		if ours >= theirs || elsewhere == "" { // a read-only folder cannot note that its store was copied
			return nil
		}
	}
	how := "without --data-dir"
	if elsewhere != "" {
		how = "with --data-dir " + ShellLine(elsewhere)
	}
	return fmt.Errorf("%s last ran %s, so its store is %s, not %s: run node, store and backup with %s",
		at.Home, how, StoreDir(last), StoreDir(given), ShellLine(Place{Home: at.Home, Data: elsewhere}.flags()...))
}

// HasRun reports whether a folder or a data directory holds a store or a record of one.
func HasRun(dir string) bool {
	generation, _ := recovery.Generation(GuardFile(dir))
	return generation > 0 || hasStore(dir)
}

func hasStore(dir string) bool {
	exists, _ := pebble.Exists(StoreDir(dir)) // whoever opens it reports the error
	return exists
}

// LockPlace takes the locks that [ListenNode] would, and returns a function that releases them.
func LockPlace(at Place) (unlock func(), _ error) {
	data, err := TryLock(cmp.Or(at.Data, at.Home))
	if err != nil {
		return nil, err
	}
	if at.Data != "" && !sameDir(at.Home, at.Data) {
		if folder, err := TryLock(at.Home); err == nil {
			return func() { _ = errors.Join(folder.Close(), data.Close()) }, nil
		} else if !errors.Is(err, fs.ErrPermission) {
			return nil, errors.Join(err, data.Close())
		}
	}
	return func() { _ = data.Close() }, nil
}
