package state

import (
	"context"
	"slices"
	"sync"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// Pages are addressed by content, so one can leave the tree and return in a later version. Its record
// therefore lists its births: the sequence number of each version that had it when the version before
// did not. A birth belongs to the first retained version at or after it. Deleting a version passes
// its births on to the next version where that has the page too, and removes them elsewhere. A page
// without births is deleted. Unlike a reference count, this can be repeated after a crash.

// Pin keeps a readable tree from being pruned until unpin is called. A committed tree retains only
// its own version. Any other tree suspends pruning.
func (t Tree) Pin() (unpin func()) {
	db, root := t.db, t.root.id()
	if db == nil || t.root == nil {
		return func() {}
	}
	db.locked(func() { db.pins[root]++ })
	return sync.OnceFunc(func() {
		db.locked(func() {
			if db.pins[root]--; db.pins[root] == 0 {
				delete(db.pins, root)
			}
		})
	})
}

// Prune deletes the versions below a height, except for the newest version and pinned ones. A later
// call deletes those that are no longer pinned.
func (db *DB) Prune(ctx context.Context, before chain.BlockNo) error {
	return db.write(ctx, func() error {
		last, _ := db.Latest()
		return db.prune(ctx, min(before, last.At.BlockNo))
	})
}

func (db *DB) prune(ctx context.Context, before chain.BlockNo) error {
	if before < db.pruneFrom {
		return nil
	}
	for i := db.claimExpired(before); i >= 0; i = db.claimExpired(before) {
		if err := db.drop(ctx, i, store.Visible); err != nil {
			return err
		}
	}
	return nil
}

// claimExpired hides the oldest version that may be pruned and returns its index, or -1. It does both
// under the lock of Pin, so that no version is chosen after it was pinned.
func (db *DB) claimExpired(before chain.BlockNo) int {
	db.mu.Lock()
	defer db.mu.Unlock()
	for root := range db.pins {
		if !db.hasRoot(root) { // an uncommitted tree does not record which version it reads
			return -1
		}
	}
	retained := map[pageID]bool{} // a pin retains the oldest version with its root
	for i, v := range db.versions {
		switch root := v.root.id(); {
		case db.pins[root] > 0 && !retained[root]:
			retained[root] = true
		case v.status == live && v.at.BlockNo >= before: // heights grow, so the rest stays too
			return -1
		case v.status == live: // a staged version belongs to an import, which goes on
			db.versions[i].status = partial
			return i
		}
	}
	return -1
}

// hasRoot searches from both ends, near which pinned versions are while the others are pruned.
func (db *DB) hasRoot(root pageID) bool {
	for i, j := 0, len(db.versions)-1; i <= j; i, j = i+1, j-1 {
		if db.versions[i].root.id() == root || db.versions[j].root.id() == root {
			return true
		}
	}
	return false
}

// dropAll deletes the matching versions, newest first.
func (db *DB) dropAll(ctx context.Context, d store.Durability, match func(version) bool) error {
	for i := len(db.versions) - 1; i >= 0; i-- {
		if match(db.versions[i]) {
			if err := db.drop(ctx, i, d); err != nil {
				return err
			}
		}
	}
	return nil
}

// drop deletes the version at index i and the pages that no other version has.
func (db *DB) drop(ctx context.Context, i int, d store.Durability) error {
	db.locked(func() { db.versions[i].status = partial })
	v := db.versions[i]
	var previous, next version
	if i > 0 {
		previous = db.versions[i-1]
	}
	if i+1 < len(db.versions) {
		next = db.versions[i+1]
	}
	w := db.begin(v)
	// Besides its own births, v has inherited those of the deleted versions just before it.
	owned := func(birth uint64) bool { return previous.seq < birth && birth <= v.seq }
	if err := w.erase(ctx, v.root, next.root, owned); err != nil {
		return err
	}
	w.batch.Delete(db.versionKey(v.seq))
	if err := w.flush(ctx, d); err != nil {
		return err
	}
	db.locked(func() {
		if i < len(db.versions)/2 { // move the shorter side
			copy(db.versions[1:], db.versions[:i])
			db.versions[0], db.versions = version{}, db.versions[1:]
		} else {
			db.versions = slices.Delete(db.versions, i, i+1)
		}
	})
	return nil
}

// erase removes the owned births of the pages below n that next lacks. Children go first, so that
// whatever a crash leaves is reachable from the root.
func (w *writer) erase(ctx context.Context, n, next *node, owned func(birth uint64) bool) error {
	if n == nil || n.id() == next.id() {
		return nil
	}
	births, body, err := w.db.readRecord(n)
	if err != nil || !slices.ContainsFunc(births, owned) {
		return err
	}
	if held, err := w.db.holdsDeeper(next, n); held || err != nil {
		return err
	}
	if n.isBranch() {
		children, err := w.db.children(n)
		if err != nil {
			return err
		}
		after, err := w.db.counterparts(next)
		for i := 0; err == nil && i < fanout; i++ {
			err = w.erase(ctx, children[i], after[i], owned)
		}
		if err != nil {
			return err
		}
	}
	if births = slices.DeleteFunc(births, owned); len(births) > 0 {
		w.batch.PutShared(w.db.pageKey(n), append(appendBirths(nil, births), body...))
	} else {
		w.batch.Delete(w.db.pageKey(n))
		w.db.cache.remove(n)
	}
	return w.flushIfFull(ctx)
}
