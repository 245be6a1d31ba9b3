// Command documents keeps a state with large and small values in a part of a Pebble store. The upgrade tests
// build it from each tree. With -write it commits three versions, takes a checkpoint, and ends as if it were
// killed. Otherwise it checks those, changes them, and prunes them. Either way it prints the three roots.
package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/state"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

const (
	balances, documents = 160, 24
	documentBytes       = 64_000
	written             = 3 // versions
)

// With the prefix of its part, this key is longer than a store's own limit.
var longKey = bytes.Repeat([]byte("k"), store.KeyBytesMax)

func partOf(st store.Store) store.Store { return store.Under(st, "documents/") }

// changes returns what a version writes. The first has all keys, and each later one changes some of each kind.
func changes(height chain.BlockNo) (entries []state.Entry) {
	step := 4*int(height) - 3
	for i := 0; i < balances; i += step {
		entries = append(entries, state.Entry{Key: fmt.Append(nil, "balance/", i), Value: fmt.Append(nil, i, " at ", height)})
	}
	for i := 0; i < documents; i += step {
		text := fmt.Sprint(i, " at ", height, strings.Repeat(".", documentBytes))
		entries = append(entries, state.Entry{Key: fmt.Append(nil, "document/", i), Value: []byte(text)})
	}
	return entries
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	dir := flag.String("dir", "", "the directory of the store and the checkpoint")
	write := flag.Bool("write", false, "write both")
	flag.Parse()
	must(0, registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		st := must(pebble.Open(s, *dir+"/db", pebble.Config{}))
		if *write {
			fill(ctx, partOf(st))
			must(store.WriteCheckpoint(ctx, must(os.Create(*dir+"/checkpoint")), st))
			printRoots(ctx, partOf(st))
			os.Exit(0)
		}
		printRoots(ctx, partOf(st))
		use(ctx, partOf(st))

		restored := store.NewMemory()
		must(store.Restore(ctx, restored, must(os.Open(*dir+"/checkpoint"))))
		must(0, store.AcceptRestored(ctx, restored))
		use(ctx, partOf(restored))
		return nil
	}))
}

// open begins with an empty cache, so that pages come from the store.
func open(ctx context.Context, st store.Store) *state.DB {
	return must(state.Open(ctx, st, state.Config{}))
}

func commit(ctx context.Context, db *state.DB, height chain.BlockNo) {
	tree := db.Empty()
	if v, found := db.Latest(); found {
		tree = v.Tree
	}
	must(0, db.Commit(ctx, must(tree.Update(changes(height)...)), chain.Tip{BlockNo: height}))
}

func fill(ctx context.Context, st store.Store) {
	db := open(ctx, st)
	for height := range chain.BlockNo(written) {
		commit(ctx, db, height+1)
	}
	batch := new(store.Batch)
	batch.Put(longKey, []byte("long"))
	must(0, must(st.Apply(ctx, batch, store.Durable)).Wait(ctx))
}

func printRoots(ctx context.Context, st store.Store) {
	for _, v := range open(ctx, st).Versions() {
		root := v.Tree.Root()
		fmt.Printf("%d %x\n", v.At.BlockNo, root[:])
	}
}

// use adds a version to the written ones, and checks all of them before and after the older ones are pruned.
func use(ctx context.Context, st store.Store) {
	if value := must(st.Get(longKey)); string(value) != "long" {
		log.Fatalf("the long key has the value %q", value)
	}
	commit(ctx, open(ctx, st), written+1)
	db := open(ctx, st)
	for height := range chain.BlockNo(written + 1) {
		check(ctx, db, height+1)
	}
	must(0, db.Prune(ctx, written))
	db = open(ctx, st)
	check(ctx, db, written)
	check(ctx, db, written+1)
}

// check compares a version's values, proofs and export with those of a new state that has the same content.
func check(ctx context.Context, db *state.DB, height chain.BlockNo) {
	got, want := must(db.At(height)).Tree, open(ctx, store.NewMemory()).Empty()
	for h := range height {
		want = must(want.Update(changes(h + 1)...))
	}
	if got.Root() != want.Root() || got.Len() != balances+documents {
		log.Fatalf("version %d has the root %v and %d entries, want %v and %d", height, got.Root(), got.Len(), want.Root(), want.Len())
	}
	for entry, err := range want.All() {
		must(0, err)
		proved := must(state.Verify(want.Root(), entry.Key, must(got.Prove(entry.Key))))
		if !bytes.Equal(must(got.Get(entry.Key)), entry.Value) || !bytes.Equal(proved, entry.Value) {
			log.Fatalf("version %d has another value for %s", height, entry.Key)
		}
	}
	var export bytes.Buffer
	for chunk, err := range got.Export() {
		export.Write(must(chunk, err))
	}
	must(0, state.VerifyExport(&export, want.Root()))
}
