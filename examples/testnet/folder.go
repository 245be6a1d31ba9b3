package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/examples/testnet/home"
	"github.com/synodkit/synod/examples/testnet/replica"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

const firstStartHelp = "confirm that an empty db/ in a folder of an earlier release has never been used"

var errInUse = errors.New("in use by another process")

func storeDir(dir string) string  { return filepath.Join(dir, home.StoreFolder) }
func guardFile(dir string) string { return filepath.Join(dir, home.GenerationFile) }

// withStore opens the store of the node in dir while f runs.
func withStore(ctx context.Context, dir string, f func(context.Context, store.Store) error) error {
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		db, err := pebble.Open(s, storeDir(dir), pebble.Config{})
		if err != nil {
			return err
		}
		return f(ctx, db)
	})
}

// listenGuarded is replica.Listen with the checks of a node's folder, if it has one. It locks the
// folder, because the store's own lock is gone once db/ is deleted under a running node.
func listenGuarded(ctx context.Context, s *registry.Scope, cfg replica.Config, stderr io.Writer) (*replica.Replica, error) {
	if cfg.Dir == "" {
		return replica.Listen(ctx, s, cfg)
	}
	dir := filepath.Dir(cfg.Dir)
	_, err := registry.Acquire(s, "lock "+dir, func(context.Context) (io.Closer, error) { return tryLock(dir) },
		func(_ context.Context, lock io.Closer) error { return lock.Close() })
	if err != nil {
		return nil, fmt.Errorf("opening %s: %w", cfg.Dir, err)
	}
	if generation, _ := recovery.Generation(guardFile(dir)); generation == 0 && isReadOnly(dir) {
		fmt.Fprintf(stderr, "testnet: warning: %s is read-only, so this node cannot notice that its store was emptied\n", dir)
		return replica.Listen(ctx, s, cfg)
	}
	cfg.GuardFile = guardFile(dir)
	r, err := replica.Listen(ctx, s, cfg)
	if err != nil {
		return nil, err
	}
	return r, home.RecordConsensus(dir, string(cfg.Consensus))
}

func isReadOnly(dir string) bool {
	f, err := os.CreateTemp(dir, ".new-*")
	if err == nil {
		_ = errors.Join(f.Close(), os.Remove(f.Name())) // a leftover is ignored by everything
	}
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS)
}

// checkNotEmptied refuses a node that has run and has no store, before a new store is made.
func checkNotEmptied(dir string, firstStart bool) error {
	if exists, err := pebble.Exists(storeDir(dir)); err != nil || exists {
		return err
	}
	switch generation, err := recovery.Generation(guardFile(dir)); {
	case generation > 0:
		return withWayOut(fmt.Errorf("%w: %s is empty, but the node has run before", recovery.ErrStale, storeDir(dir)), dir)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	case !firstStart && changedSinceInit(dir):
		return withWayOut(fmt.Errorf("%w: %s is empty, but was changed after init (pass --first-start only if this node has never run)",
			recovery.ErrStale, storeDir(dir)), dir)
	}
	return nil
}

// changedSinceInit is the only local evidence in a folder of an earlier release, which kept no
// generation: init writes the genesis after it makes db/, and emptying db/ updates its time.
func changedSinceInit(dir string) bool {
	const copyTime = time.Second // a copied folder gets its files in any order
	db, dbErr := os.Stat(storeDir(dir))
	genesis, genesisErr := os.Stat(filepath.Join(dir, home.GenesisFile))
	return dbErr == nil && genesisErr == nil && db.ModTime().Sub(genesis.ModTime()) > copyTime
}

// withWayOut adds the commands that help to an error that says that the node in dir lost data.
func withWayOut(err error, dir string) error {
	for _, loss := range []error{
		recovery.ErrStale, store.ErrRestored, store.ErrRestoreIncomplete, pebble.ErrCorrupt, home.ErrNoStore,
		node.ErrStoreLost, raft.ErrDataLost, tendermint.ErrDataLost,
	} {
		if errors.Is(err, loss) {
			return fmt.Errorf("%w; put back the db/ that the node last ran with, or move db/ aside and run: "+
				"testnet store restore --home %s --node <URL of a running member>", err, dir)
		}
	}
	return err
}
