package rot

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

// Fail makes db fail without a write: it empties the store's tables, and then reads from them.
func Fail(t testing.TB, db *pebble.DB) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	// Each value fills a block, so no read of another key puts the middle one into the cache.
	b := new(store.Batch)
	for _, key := range []string{"rot/1", "rot/2", "rot/3", "rot/4", "rot/5"} {
		b.Put([]byte(key), make([]byte, 10_000))
	}
	ticket, err := db.Apply(t.Context(), b, store.Visible)
	must(err)
	must(ticket.Wait(t.Context()))
	must(db.Reclaim(t.Context()))
	files, err := os.ReadDir(db.Dir())
	must(err)
	for _, file := range files {
		if filepath.Ext(file.Name()) == ".sst" {
			_ = os.Truncate(filepath.Join(db.Dir(), file.Name()), 0) // an obsolete table may be gone by now
		}
	}
	if _, err := db.Get([]byte("rot/3")); err == nil {
		t.Fatal("rot: the store has not noticed the damage")
	}
}
