package state

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/keyclaim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const prefixBytesMax = 256

// Config configures a DB. The zero value is ready to use.
type Config struct {
	// Prefix starts every key that the DB uses in its store. The default is "state/".
	Prefix string

	// Keep is the number of versions that Commit retains. The default, 0, leaves pruning to
	// [DB.Prune], as a node requires.
	Keep int

	// CacheBytes bounds the decoded pages in memory. The default is 128 MiB.
	CacheBytes int
}

// Version is a committed tree.
type Version struct {
	At   chain.Tip // the block after which the state was this
	Tree Tree
}

// DB keeps versions of a tree in a store. It holds nothing that must be closed.
type DB struct {
	store store.Store
	cfg   Config
	cache cache
	keys  *keyclaim.Watch

	writing  *stm.Var[bool] // the writers' lock, which a simulation can schedule
	clean    bool           // no write was interrupted; guarded by writing
	lastSeq  uint64         // guarded by writing
	importer *Importer      // the owner of staged versions; guarded by writing

	pruneFrom chain.BlockNo // pruning to a lower height is put off (see commit); guarded by writing

	mu       sync.Mutex // never held across I/O
	versions []version  // oldest first; changed only under both locks
	pins     map[pageID]int
}

// Open opens the state in st, which may hold other data under other prefixes. It reads one record
// per version, whatever the size of the state, and removes what an interrupted write has left.
// It fails if an open chain keeps its states under the same prefix.
func Open(ctx context.Context, st store.Store, cfg Config) (*DB, error) {
	cfg.Prefix, cfg.CacheBytes = cmp.Or(cfg.Prefix, "state/"), cmp.Or(cfg.CacheBytes, 128<<20)
	switch {
	case st == nil:
		return nil, errors.New("state: the store is missing")
	case len(cfg.Prefix) > prefixBytesMax:
		return nil, fmt.Errorf("state: Config.Prefix is %d bytes, limit is %d", len(cfg.Prefix), prefixBytesMax)
	case cfg.Keep < 0:
		return nil, fmt.Errorf("state: Config.Keep is %d, want 0 or more", cfg.Keep)
	case cfg.CacheBytes < 1:
		return nil, fmt.Errorf("state: Config.CacheBytes is %d, want 1 or more", cfg.CacheBytes)
	}
	db := &DB{
		store: st, cfg: cfg, cache: cache{bytesMax: cfg.CacheBytes},
		writing: stm.NewVar(false).Label("state.writing"), pins: map[pageID]int{},
	}
	var err error
	if db.keys, err = keyclaim.NewWatch(ctx, st, "a state tree", db.versionPrefix()); err != nil {
		return nil, fmt.Errorf("state: %w, or with Config.Prefix", err)
	}
	if err := db.repair(ctx); err != nil {
		return nil, err
	}
	return db, nil
}

// Empty returns the tree without entries.
func (db *DB) Empty() Tree { return Tree{db: db} }

// Versions returns the retained versions, oldest first.
func (db *DB) Versions() []Version {
	db.mu.Lock()
	defer db.mu.Unlock()
	out := make([]Version, 0, len(db.versions))
	for _, v := range db.versions {
		if v.status == live {
			out = append(out, Version{v.at, Tree{db, v.root}})
		}
	}
	return out
}

// Latest returns the newest version. If there is none, it returns the empty tree and false.
func (db *DB) Latest() (Version, bool) {
	return db.newest(math.MaxUint64)
}

// newest returns the newest version at or below a height.
func (db *DB) newest(height chain.BlockNo) (Version, bool) {
	db.mu.Lock()
	defer db.mu.Unlock()
	for _, v := range slices.Backward(db.versions) {
		if v.status == live && v.at.BlockNo <= height {
			return Version{v.at, Tree{db, v.root}}, true
		}
	}
	return Version{Tree: db.Empty()}, false
}

// At returns the version committed at a height, or ErrVersion.
func (db *DB) At(height chain.BlockNo) (Version, error) {
	if v, ok := db.newest(height); ok && v.At.BlockNo == height {
		return v, nil
	}
	all := db.Versions()
	if len(all) == 0 {
		return Version{}, fmt.Errorf("%w: no version at height %d: nothing is committed", ErrVersion, height)
	}
	return Version{}, fmt.Errorf("%w: no version at height %d: %d are retained, from height %d to %d",
		ErrVersion, height, len(all), all[0].At.BlockNo, all[len(all)-1].At.BlockNo)
}

// Commit stores t as the newest version, durably and atomically at any size. Heights
// must grow but may have gaps; otherwise the error is ErrVersion. Committing a retained version again
// writes nothing. After a *StorageError or a cancellation, the version may or may not exist.
func (db *DB) Commit(ctx context.Context, t Tree, at chain.Tip) error {
	return db.commit(ctx, t, at, false)
}

// commit is Commit. With rewind, a new version replaces those at and above its height. [States.Save]
// needs that for a node that has resumed from an older version.
func (db *DB) commit(ctx context.Context, t Tree, at chain.Tip, rewind bool) error {
	if t.db != db { // its stored pages are in another store, or under another prefix
		return errors.New("state: the tree does not belong to this DB: start from its Empty or Latest")
	}
	return db.write(ctx, func() error {
		stored, found := db.newest(at.BlockNo)
		latest, _ := db.Latest()
		heightTaken := found && stored.At.BlockNo == at.BlockNo
		repeated := heightTaken && stored.At == at && stored.Tree.Root() == t.Root()
		// A node that was rolled back executes its blocks again, perhaps with other results. Height 0 is
		// never replaced: truncate keeps the height that it is given, and there is no lower one.
		replaces := heightTaken && rewind && at.BlockNo > 0

		switch {
		case repeated && stored.Tree.root.id() != t.root.id():
			// The stored version has this content in other pages, as when a node executes a block again after
			// an upgrade from v0.10.0. So t keeps its own pages in memory, and still reads others from the
			// version that it derives from. That one must stay for as long as this height does.
			db.pruneFrom = max(db.pruneFrom, at.BlockNo+1)
			return nil
		case repeated:
			// A caller cannot tell whether a failed commit has stored its version, so it may try again.
			// The later versions stay. The pages of t are in the store, and need not stay in memory.
			db.release(t.root)
			return nil
		case replaces:
			if err := db.truncate(ctx, at.BlockNo-1); err != nil {
				return err
			}
		case heightTaken:
			return fmt.Errorf("%w: cannot commit root %v at %v: root %v is committed at %v",
				ErrVersion, t.Root(), at, stored.Tree.Root(), stored.At)
		case at.BlockNo < latest.At.BlockNo && !rewind: // only Rollback may delete the later versions
			return fmt.Errorf("%w: cannot commit height %d after height %d", ErrVersion, at.BlockNo, latest.At.BlockNo)
		}

		// Lookups and pruning rely on heights that grow along the versions. Without rewind no version is
		// higher, and this only abandons an unfinished import.
		if err := db.truncate(ctx, at.BlockNo); err != nil {
			return err
		}
		if err := db.add(ctx, version{status: live, at: at, root: t.root}, store.Durable); err != nil {
			return err
		}
		return db.pruneToKeep(ctx) // only now, or a crash could leave no version at all
	})
}

// pruneToKeep deletes the unpinned versions before the newest Config.Keep. With 0 it deletes none.
func (db *DB) pruneToKeep(ctx context.Context) error {
	excess := len(db.versions) - db.cfg.Keep
	if db.cfg.Keep == 0 || excess <= 0 {
		return nil
	}
	oldestKept := db.versions[excess]
	return db.prune(ctx, oldestKept.at.BlockNo)
}

// Rollback durably deletes all versions above a height, pinned ones too, and returns the version at
// that height. It fails with ErrVersion if there is none. Repeat it if it was interrupted.
func (db *DB) Rollback(ctx context.Context, height chain.BlockNo) (to Version, err error) {
	err = db.write(ctx, func() error {
		if to, err = db.At(height); err != nil {
			return err
		}
		return db.truncate(ctx, height)
	})
	return to, err
}

// truncate deletes an unfinished import and the versions above a height.
func (db *DB) truncate(ctx context.Context, height chain.BlockNo) error {
	if db.pruneFrom > height { // the version for which pruning waits may go now
		db.pruneFrom = height + 1
	}
	// Heights grow, and the staged versions of an import are last or just before its result. So if the
	// last two versions stay, all do, and an ordinary commit need not look at every version.
	kept := func(v version) bool { return v.status == live && v.at.BlockNo <= height }
	if n := len(db.versions); n > 1 && kept(db.versions[n-1]) && kept(db.versions[n-2]) {
		db.importer = nil // an import that has stored no chunk yet ends too
		return nil
	}
	if err := db.abandonImport(ctx); err != nil {
		return err
	}
	return db.dropAll(ctx, store.Durable, func(v version) bool { return v.at.BlockNo > height })
}
