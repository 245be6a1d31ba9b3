//go:build unix

package parts

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"testing"

	cosmosdb "github.com/cosmos/cosmos-db"
	"github.com/cosmos/iavl"
	iavldb "github.com/cosmos/iavl/db"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/state"
	"github.com/synodkit/synod/store/pebble"
)

// sdkCacheNodes is the default of the Cosmos SDK's setting iavl-cache-size.
const sdkCacheNodes = 781_250

func BenchmarkTree(b *testing.B) {
	for _, size := range []int{20_000, 200_000} {
		dir, baselineDir := b.TempDir(), b.TempDir()
		scoped(b, func(ctx context.Context, s *registry.Scope) {
			db := must(state.Open(ctx, must(pebble.Open(s, dir, pebble.Config{})), state.Config{}))
			ours, height := db.Empty(), chain.BlockNo(0)
			level := must(cosmosdb.NewGoLevelDB("tree", baselineDir, nil))
			defer level.Close()
			theirs := iavl.NewMutableTree(iavldb.NewWrapper(level), sdkCacheNodes, false, iavl.NewNopLogger())

			commit := func(entries []state.Entry) {
				ours, height = must(ours.Update(entries...)), height+1
				check(db.Commit(ctx, ours, chain.Tip{BlockNo: height, Point: chain.Point{Slot: chain.Slot(height), Hash: ours.Root()}}))
			}
			commitTheirs := func(entries []state.Entry) {
				for _, entry := range entries {
					must(theirs.Set(entry.Key, entry.Value))
				}
				_, _, err := theirs.SaveVersion()
				check(err)
			}
			commit(treeEntries(0, size))
			commitTheirs(treeEntries(0, size))

			const block, reads = 1000, 5000
			someBlock := func() []state.Entry { return treeEntries(rand.IntN(size-block), block) }
			someKeys := func(f func(key []byte)) func() {
				return func() {
					for range reads {
						f(treeKey(rand.IntN(size)))
					}
				}
			}
			b.Run(fmt.Sprint("write/keys=", size), func(b *testing.B) {
				alternate(b, block, func() { commit(someBlock()) }, func() { commitTheirs(someBlock()) })
			})
			b.Run(fmt.Sprint("get/keys=", size), func(b *testing.B) {
				alternate(b, reads, someKeys(func(key []byte) { must(ours.Get(key)) }),
					someKeys(func(key []byte) { must(theirs.Get(key)) }))
			})
			b.Run(fmt.Sprint("prove/keys=", size), func(b *testing.B) {
				alternate(b, reads, someKeys(func(key []byte) { must(ours.Prove(key)) }),
					someKeys(func(key []byte) { must(must(theirs.GetProof(key)).Marshal()) }))
			})
		})
	}
}

func treeKey(i int) []byte {
	hash := chain.HashOf(binary.BigEndian.AppendUint64(nil, uint64(i)))
	return hash[:]
}

// treeEntries returns new values for some keys.
func treeEntries(first, count int) (entries []state.Entry) {
	for i := range count {
		entries = append(entries, state.Entry{Key: treeKey(first + i), Value: binary.BigEndian.AppendUint64(nil, rand.Uint64())})
	}
	return entries
}
