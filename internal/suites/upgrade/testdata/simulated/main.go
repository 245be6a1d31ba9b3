// Command simulated runs nodes in virtual time, for stores that a real network shows only briefly or at great
// cost. The upgrade tests build it from each tree. With -write it leaves the stores of a subject in a file, as
// after a kill. Otherwise it goes on from that file, which it leaves as it is, and prints a report in JSON.
package main

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"
	"flag"
	"log"
	"os"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

var (
	file     = flag.String("file", "", "the file with the stores")
	name     = flag.String("subject", "", "bftchain, late or founders")
	protocol = flag.String("consensus", "tendermint", "the protocol of bftchain")
	full     = flag.Bool("full", false, "begin bftchain with a backlog of over 1 MiB, and keep all blocks")
	write    = flag.Bool("write", false, "write the file")
)

// subject has the two halves of a run. Both get the time at which the first has begun.
type subject struct {
	write  func(ctx context.Context, s *registry.Scope, start time.Time) []store.Store
	resume func(ctx context.Context, s *registry.Scope, start time.Time, stores []store.Store) (report any)
}

var subjects = map[string]subject{
	"bftchain": {writeBFTChain, resumeBFTChain},
	"late":     {writeLateNode, resumeLateNode},
	"founders": {writeFounders, resumeFounders},
}

// saved is the content of the file.
type saved struct {
	Start, Killed time.Time
	Stores        [][]store.Entry
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func keyOf(i int) sign.PrivateKey { return sign.KeyFromSeed([32]byte{byte(i + 1)}) }

func main() {
	flag.Parse()
	half := resume
	if *write {
		half = save
	}
	must(0, sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			return half(ctx, s, subjects[*name])
		})
	}, sim.StepsMax(100_000_000)).Err)
}

func save(ctx context.Context, s *registry.Scope, of subject) error {
	result := saved{Start: env.Now(ctx).UTC().Truncate(time.Millisecond)}
	for _, st := range of.write(ctx, s, result.Start) {
		var entries []store.Entry
		for entry, err := range st.Scan(nil, nil) {
			must(0, err)
			entries = append(entries, store.Entry{Key: bytes.Clone(entry.Key), Value: bytes.Clone(entry.Value)})
		}
		result.Stores = append(result.Stores, entries)
	}
	result.Killed = env.Now(ctx)
	return gob.NewEncoder(must(os.Create(*file))).Encode(result)
}

func resume(ctx context.Context, s *registry.Scope, of subject) error {
	var from saved
	must(0, gob.NewDecoder(must(os.Open(*file))).Decode(&from))
	var stores []store.Store
	for _, entries := range from.Stores {
		st, batch := store.NewMemory(), new(store.Batch)
		for _, entry := range entries {
			batch.Put(entry.Key, entry.Value)
		}
		must(0, must(st.Apply(ctx, batch, store.Durable)).Wait(ctx))
		stores = append(stores, st)
	}
	must(0, env.Sleep(ctx, from.Killed.Sub(env.Now(ctx))+2*time.Second))
	return json.NewEncoder(os.Stdout).Encode(of.resume(ctx, s, from.Start.UTC(), stores))
}

// launch runs a node until the scope ends, or until the result is called.
func launch(s *registry.Scope, run func(context.Context, *registry.Scope) error) (stop func(context.Context)) {
	task := registry.Fork(s, "node", func(ctx context.Context) (struct{}, error) {
		err := registry.Run(ctx, run)
		if ctx.Err() == nil {
			log.Fatalf("a node has ended: %v", err)
		}
		return struct{}{}, err
	})
	return func(ctx context.Context) {
		task.Cancel(context.Canceled)
		_, _ = task.Wait(ctx) // it returns the cancellation
	}
}
