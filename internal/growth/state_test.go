package growth

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

const (
	cacheMisses = "cache misses in 1,000 reads of one key"
	statePasses = "passes over the state by one peer"
)

func rereadAfterWrites(t *testing.T, mebibytes int) (found costs) {
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		db, err := pebble.Open(s, t.TempDir(), pebble.Config{})
		require.NoError(t, err)
		for i := range 16 * mebibytes {
			b := new(store.Batch)
			for j := range 64 {
				b.Put(fmt.Appendf(nil, "%d/%d", i, j), make([]byte, 1024))
			}
			ticket, err := db.Apply(ctx, b, store.Visible)
			require.NoError(t, err)
			require.NoError(t, ticket.Wait(ctx))
		}
		require.NoError(t, db.Reclaim(ctx)) // so that the key is in a table
		before, err := db.Stats()
		require.NoError(t, err)
		for range 1000 {
			_, err := db.Get([]byte("1/1"))
			require.NoError(t, err)
		}
		after, err := db.Stats()
		found = costs{cacheMisses: max(int(after.CacheMisses-before.CacheMisses), 25)} // a few depend on compactions
		return err
	}))
	require.Less(t, found[cacheMisses], 100)
	return found
}

// slowState measures a join to validators that need so many seconds for a pass over their state.
func slowState(validators int) func(*testing.T, int) costs {
	const blobs kvledger.Table[uint64, []byte] = "blobs"
	const entryBytes, entriesPerSecond = 4096, 20 // just above the least rate that a joiner accepts
	const perByte = time.Second / (entryBytes * entriesPerSecond)
	return func(t *testing.T, seconds int) (found costs) {
		entries := seconds * entriesPerSecond
		app := application{Init: func(c *kvledger.Context, _ kvledger.Genesis) error {
			for i := range uint64(entries) {
				blobs.Set(c, i, make([]byte, entryBytes))
			}
			return nil
		}}
		simulate(t, "tendermint", validators, app, func(c *cluster) {
			encoded := make([]int, len(c.At))
			c.BeforeStart = func(i int, cfg *config) {
				encode := cfg.Encode
				cfg.Encode = func(s kvledger.State) iter.Seq[[]byte] {
					return func(yield func([]byte) bool) {
						for chunk := range encode(s) {
							for piece := range slices.Chunk(chunk, 64<<10) {
								encoded[i] += len(piece)
								if env.Sleep(c.Ctx, time.Duration(len(piece))*perByte) != nil || !yield(piece) {
									return
								}
							}
						}
					}
				}
			}
			c.Start(c.Except(validators)...)
			c.Reach(30, 0)
			took, err := join(c, validators)
			c.Must(err)
			found = costs{joinTime: took, statePasses: slices.Max(encoded) / (entries * entryBytes)}
		})
		return found
	}
}

func TestRefusalOfAStateNamesTheLimit(t *testing.T) {
	var refusal error
	simulate(t, "tendermint", 1, application{}, func(c *cluster) {
		c.BeforeStart = func(_ int, cfg *config) { cfg.JoinBytesMax = 1 }
		c.Start(0)
		c.Reach(30, 0)
		_, refusal = join(c, 1)
	})
	require.ErrorContains(t, refusal, "--join-bytes-max")
}
