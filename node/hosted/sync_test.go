package hosted_test

import (
	"bytes"
	"context"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/light"
)

func retain(_ int, c *config, _ *hosted.Config) { c.Retain = 8 }

// A full node joins a pruned chain, restarts, and is the only source of a second one.
func TestStateSyncAndPruning(t *testing.T) {
	simulate(t, sample(every, every+more), func(c *cluster) {
		c.Tune = retain
		c.Start(0, 1, 2, 3)
		c.Reach(1, 0)
		c.send(0, 5, coin.Transfer{To: address(9), Amount: 77})
		c.Reach(18, 0)
		_, err := c.Node(0).Chain().BlockAt(c.Ctx, 1)
		c.ErrorIs(err, chainsel.ErrNotFound)

		c.At[4].Join = true
		c.Start(4)
		c.Reach(20, 4)
		c.Crash(0, 4)
		c.Start(0, 4)
		c.Reach(24, 0, 4)
		c.At[5].Join, c.At[5].Dial = true, []int{4}
		c.Start(5)
		c.Reach(26, 5)
		c.send(5, 5, coin.Transfer{To: address(9), Amount: 3, Nonce: 1})
		c.EqualValues(80, nodetest.Query(c, c.Node(5).Selection).State.Account(address(9)).Balance)
		c.Unblamed(0, 1, 4, 5)
	})
}

func TestNodeBehindPrunedPeersSaysSo(t *testing.T) {
	simulate(t, sample("raft leaderschedule", every+more), func(c *cluster) {
		c.Tune = func(_ int, cfg *config, _ *hosted.Config) { cfg.Retain, cfg.CatchUp.Manual = 8, true }
		c.Start(0, 1, 2, 3)
		c.Reach(18, 0)
		c.Start(4)
		c.Sleep(15 * time.Second)
		c.ErrorIs(c.At[4].Warned(), node.ErrPruned)
		c.Unblamed(0, 4)
	})
}

// A log's certificates are late while a signer is down. That is no reason to restore a store.
func TestNodeKeepsTryingWhileItsPeerLacksACertificate(t *testing.T) {
	simulate(t, "tendermint", func(c *cluster) {
		late := true
		c.Tune = retain
		c.BeforeStart = func(i int, cfg *config) {
			proof := cfg.Engine.Finality.Proof
			if i == 0 {
				cfg.Engine.Finality.Proof = func(ctx context.Context, h *chain.Header) ([]byte, error) {
					if late {
						return nil, light.ErrNotFound
					}
					return proof(ctx, h)
				}
			}
		}
		c.Start(0, 1, 2, 3)
		c.Reach(18, 0)
		c.At[4].Dial = []int{0}
		c.Start(4)
		c.Sleep(5 * time.Second)
		c.ErrorIs(c.At[4].Warned(), light.ErrNotFound)
		c.ErrorContains(c.At[4].Warned(), "the node keeps trying")
		late = false
		c.Reach(20, 4)
	})
}

// Transfers between two accounts keep the state's size constant, so the stores must not grow.
func TestDiskUseIsFlat(t *testing.T) {
	long.SkipUnlessWide(t)
	simulate(t, sample("jolteon raft", every+more), func(c *cluster) {
		voters := long.N(2, validators)
		c.Genesis.Keys = c.Genesis.Keys[:voters]
		c.Tune = func(_ int, cfg *config, _ *hosted.Config) { cfg.Retain, cfg.Mempool.HistoryMax = 8, 8 }
		nodes := append([]int{0, 1, 2, 3}[:voters], 4)
		c.Start(nodes...)
		c.Reach(1, nodes...)
		var nonce uint64
		mean := func(from chain.BlockNo) []int { // since pruning and compaction come in steps
			sizes, samples := make([]int, len(nodes)), 0
			for h := c.Height(0); h < from+16; h = c.Height(0) {
				c.send(nodes[nonce%uint64(len(nodes))], 5, coin.Transfer{To: address(9), Amount: 1, Nonce: nonce})
				if nonce++; h < from {
					continue
				}
				samples++
				for j, i := range nodes {
					sizes[j] += c.StoredBytes(i)
				}
			}
			for j := range sizes {
				sizes[j] /= samples
			}
			return sizes
		}
		early, late := mean(32), mean(chain.BlockNo(long.N(80, 160)))
		c.InEpsilonSlice(early, late, 0.1, "%v, then %v after %d transfers", early, late, nonce)
	})
}

func TestBlocksAreStoredOnce(t *testing.T) {
	simulate(t, sample("tendermint", decided+more), func(c *cluster) {
		c.Start(0, 1, 2, 3)
		c.Reach(16, 0)
		b, err := c.Node(0).Chain().BlockAt(c.Ctx, 5)
		c.NoError(err)
		var keys []string
		for e, err := range c.At[0].Store.Scan(nil, nil) {
			c.NoError(err)
			if bytes.Contains(e.Value, b.Header.Bytes()) {
				keys = append(keys, string(e.Key))
			}
		}
		c.Len(keys, 1, "%q", keys)
	})
}

func TestBadSnapshotsChangeNothing(t *testing.T) {
	simulate(t, "tendermint", func(c *cluster) {
		var pinned chain.Hash
		c.Tune = func(i int, cfg *config, _ *hosted.Config) {
			cfg.JoinValidators = pinned
			if i == 0 {
				cfg.Encode = func(s coin.State) iter.Seq[[]byte] {
					var raw []byte
					for piece := range coin.EncodeState(s) {
						raw = append(raw, piece...)
					}
					raw[len(raw)/2] ^= 1
					return slices.Values([][]byte{raw})
				}
			}
		}
		c.BeforeStart = func(i int, cfg *config) {
			proof := cfg.Engine.Finality.Proof
			if i == 1 {
				cfg.Engine.Finality.Proof = func(ctx context.Context, h *chain.Header) ([]byte, error) {
					return proof(ctx, chain.NewHeader(chain.Fields{BlockNo: h.BlockNo() - 1}, nil))
				}
			}
		}
		c.Start(0, 1, 2, 3)
		c.Reach(10, 0)
		for source, want := range []error{chainsel.ErrInvalid, light.ErrForged, ledger.ErrValidators} {
			c.At[4].Join, c.At[4].Dial = true, []int{source}
			if source == 2 {
				pinned = chain.Hash{1}
			}
			c.Start(4)
			c.ErrorIs(c.Ended(4), want)
			for e := range c.At[4].Store.Scan(nil, nil) {
				c.NotRegexp("^(chain|node/certificate)/", string(e.Key))
			}
			c.Crash(4)
		}
		pinned, c.At[4].Dial = nodetest.Query(c, c.Node(0).Epoch).SetHash(), []int{0, 1, 2}
		c.Start(4)
		c.Reach(14, 4)
	})
}

// rootless is a ledger that finds a root in no block.
type rootless struct{ coin.Ledger }

func (rootless) BlockRoot(chain.Block) (chain.Hash, bool) { return chain.Hash{}, false }

func TestStateSyncNeedsARootAndAKeyThatHasNotVoted(t *testing.T) {
	simulate(t, "tendermint", func(c *cluster) {
		c.Tune = func(i int, cfg *config, _ *hosted.Config) {
			if i == 4 {
				cfg.Ledger = rootless{cfg.Ledger.(coin.Ledger)}
			}
		}
		c.Start(0, 1, 2)
		c.Reach(10, 0)
		c.At[3].Join, c.At[4].Join, c.At[4].Dial = true, true, []int{0}
		c.Start(3, 4)
		c.ErrorContains(c.Ended(3), "may have voted")
		c.ErrorContains(c.Ended(4), "has no state root")
	})
}
