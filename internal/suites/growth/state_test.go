//go:build wide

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
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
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

const (
	entryBytes       = 4096
	entriesPerSecond = 20 // just above the least rate that a joiner accepts
	passRate         = entryBytes * entriesPerSecond
)

// slowCluster has validators that need a long time for a pass over their state.
type slowCluster struct {
	*cluster
	encoded  []int // bytes, by machine
	networks []node.Network
}

// simulateSlow starts the validators, whose pass takes so many seconds.
func simulateSlow(t *testing.T, protocol string, validators, seconds, retain int, script func(slowCluster)) {
	simulate(t, protocol, validators, blobsFor(seconds), func(c *cluster) {
		slow := slowDown(c, retain)
		c.Start(c.Except(validators)...)
		c.Reach(30, 0)
		script(slow)
	})
}

// blobsFor returns an application whose pass takes so many seconds in a slowCluster.
func blobsFor(seconds int) application {
	const blobs kvledger.Table[uint64, []byte] = "blobs"
	return application{Init: func(c *kvledger.Context, _ kvledger.Genesis) error {
		for i := range uint64(seconds * entriesPerSecond) {
			blobs.Set(c, i, make([]byte, entryBytes))
		}
		return nil
	}}
}

func slowDown(c *cluster, retain int) slowCluster {
	slow := slowCluster{c, make([]int, len(c.At)), make([]node.Network, len(c.At))}
	c.BeforeStart = func(i int, cfg *config) {
		slow.networks[i] = cfg.Network
		cfg.Retain = retain
		encode := cfg.Encode
		cfg.Encode = func(s kvledger.State) iter.Seq[[]byte] { return slow.delay(i, encode(s)) }
	}
	return slow
}

func (c slowCluster) delay(i int, chunks iter.Seq[[]byte]) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for chunk := range chunks {
			for piece := range slices.Chunk(chunk, 64<<10) {
				c.encoded[i] += len(piece)
				if env.Sleep(c.Ctx, time.Duration(len(piece))*time.Second/passRate) != nil || !yield(piece) {
					return
				}
			}
		}
	}
}

// slowState measures a join to validators that need so many seconds for a pass over their state.
func slowState(validators int) func(*testing.T, int) costs {
	return func(t *testing.T, seconds int) (found costs) {
		simulateSlow(t, "tendermint", validators, seconds, 0, func(c slowCluster) {
			took, err := join(c.cluster, validators)
			c.Must(err)
			found = costs{joinTime: took, statePasses: slices.Max(c.encoded) / (seconds * passRate)}
		})
		return found
	}
}

func TestPassOutlastsTheRetention(t *testing.T) {
	const seconds = 70
	for _, protocol := range []string{"tendermint", "mysticeti", "raft", "grandpa"} {
		if !long.Runs(protocol, "tendermint") {
			continue
		}
		t.Run(protocol, func(t *testing.T) {
			simulateSlow(t, protocol, 1, seconds, 20, func(c slowCluster) {
				_, err := join(c.cluster, 1)
				c.Must(err)
				c.Start(1)
				c.Reach(c.Height(0)+5, 1)
				require.Equal(c, 2, c.encoded[0]/(seconds*passRate), "one state sync is enough")
				if protocol == "tendermint" {
					c.Stop(1)
					old := c.Height(0)
					c.Sleep(14 * time.Minute)
					require.Greater(c, nodetest.Query(c, c.Node(0).Chain().Base).BlockNo, old, "pruning goes on")
				}
			})
		})
	}
}

func TestDownloadResumesFarIntoAState(t *testing.T) {
	resumeDownload(t, 1, 1)
}

// Turns start short again, and the next peer offers another state.
func TestInterruptedDownloadFinishesAmongSeveralPeers(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	resumeDownload(t, 3, 3)
}

// resumeDownload interrupts a join. Both attempts together may fetch the state so many times.
func resumeDownload(t *testing.T, peers, times int) {
	const seconds = 200
	joiner := peers
	simulateSlow(t, "tendermint", peers, seconds, 0, func(c slowCluster) {
		var staged int
		ctx, interrupt := env.WithCancel(c.Ctx)
		defer interrupt()
		configure := c.BeforeStart
		c.BeforeStart = func(i int, cfg *config) {
			configure(i, cfg)
			cfg.Store = partCounter{cfg.Store, func() {
				staged++
				if staged == 24 {
					interrupt()
				}
			}}
		}
		cfg, err := c.Config(c.Ctx, joiner)
		c.Must(err)
		_, err = node.Join(ctx, cfg)
		require.ErrorIs(c, err, context.Canceled)
		c.Crash(joiner)
		_, err = join(c.cluster, joiner)
		c.Must(err)
		require.LessOrEqual(c, staged, times*seconds*passRate/partBytes+4, "parts fetched")
	})
}

const partBytes = 512 << 10

// partCounter reports each part that is staged, and makes it durable.
type partCounter struct {
	store.Store
	staged func()
}

func (p partCounter) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	if b.Len() == 1 && b.SizeBytes() >= partBytes {
		p.staged()
		d = store.Durable
	}
	return p.Store.Apply(ctx, b, d)
}

func TestStrangerCannotKeepPassesRunning(t *testing.T) {
	const period = 300 // seconds
	for _, kind := range []uint8{askPart, askOffer} {
		simulateSlow(t, "tendermint", 1, 4, 0, func(c slowCluster) {
			c.Start(1)
			c.Reach(40, 1)
			for c.Height(0) < 40+period {
				q := offerQuestion{Kind: kind}
				if kind == askPart {
					q.Height = uint64(nodetest.Query(c, c.Node(0).Chain().Snapshot).BlockNo)
					q.Number = 1000 // beyond the end
				}
				_, err := ask(c.cluster, c.networks[1], q, time.Minute)
				c.Must(err)
				c.Sleep(time.Second)
			}
			require.InDelta(c, period/5, c.encoded[0]/passRate, 15, "seconds of passes")
		})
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
