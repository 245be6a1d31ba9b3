package hosted_test

import (
	"bytes"
	"errors"
	"io"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// words is a ledger without roots, whose state lists distinct words.
type words struct{}

func (words) Parse(raw []byte) (string, error) { return string(raw), nil }

func (words) Check(s []string, word string) ([]string, error) {
	if slices.Contains(s, word) {
		return nil, errors.New("repeated")
	}
	return append(slices.Clip(s), word), nil
}

func (words) Body(_ []string, _ chain.Slot, txs []string) []byte {
	return []byte(strings.Join(txs, " "))
}

func (words) Transactions(b chain.Block) ([][]byte, error) { return bytes.Fields(b.Body), nil }

func (l words) Apply(s []string, b chain.Block) (_ []string, err error) {
	for word := range strings.FieldsSeq(string(b.Body)) {
		if s, err = l.Check(s, word); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func encodeWords(separator string) func([]string) iter.Seq[[]byte] {
	return func(s []string) iter.Seq[[]byte] { return slices.Values([][]byte{[]byte(strings.Join(s, separator))}) }
}

func decodeWords(r io.Reader, _ chain.Block) ([]string, error) {
	text, err := io.ReadAll(r)
	return strings.Fields(string(text)), err
}

type (
	wordConfig = node.Config[[]string, string]
	wordNode   = node.Node[[]string, string]

	// wordCluster has four validators and two full nodes, which sign snapshots and prune.
	wordCluster struct {
		*nodetest.Cluster[[]string, string]
		*require.Assertions
		change func(i int, cfg *wordConfig, engine *hosted.Config) // may be nil
	}
)

func simulateWords(t *testing.T, name string, links simnet.Config, body func(c *wordCluster)) {
	setup := nodetest.Setup{Validators: validators, FullNodes: 2, Engine: engineOf(name), Net: links, Disk: &simdisk.Config{SyncTime: time.Millisecond}}
	open := nodetest.Fixed(wordConfig{Ledger: words{}, Encode: encodeWords(" "), Decode: decodeWords, K: 1, SnapshotEvery: 4, Retain: 8})
	require.NoError(t, nodetest.Simulate(1, setup, open, func(nodes *nodetest.Cluster[[]string, string]) {
		c := &wordCluster{Cluster: nodes, Assertions: require.New(nodes)}
		c.Timeout = 5 * time.Minute
		c.Tune = func(i int, cfg *wordConfig, engine *hosted.Config) {
			engine.SnapshotEvery = 4
			if name == "gasper" {
				cfg.K = 24 // its finality lags
			}
			if c.change != nil {
				c.change(i, cfg, engine)
			}
		}
		body(c)
	}))
}

var quickLinks = simnet.Config{Latency: 10 * time.Millisecond}

// prunePast waits until some nodes have pruned a block.
func (c *wordCluster) prunePast(block chain.BlockNo, who ...int) {
	for _, i := range who {
		c.Await(i, "pruning", func(tx *stm.Tx, n *wordNode) bool { return n.Chain().Base(tx).BlockNo > block })
	}
}

// has waits until the state of a node lists exactly these words, and the node is ready.
func (c *wordCluster) has(i int, want ...string) {
	c.Await(i, "the words", func(tx *stm.Tx, n *wordNode) bool {
		return slices.Equal(n.Selection(tx).State, want) && n.Health().Ready(tx) == nil
	})
}

// waitsFor waits until the replica of a node gives a reason.
func (c *wordCluster) waitsFor(i int, reason string) {
	c.Await(i, reason, func(tx *stm.Tx, n *wordNode) bool {
		s, _ := n.Consensus(tx)
		return strings.Contains(s.Waiting, reason)
	})
}

func TestPrunedNodesWithoutRootsCatchUpBySignedSnapshots(t *testing.T) {
	for name := range strings.FieldsSeq(bft + moreBFT + " mysticeti bullshark gasper") {
		if !long.Runs(name, "tendermint") {
			continue
		}
		t.Run(name, func(t *testing.T) {
			simulateWords(t, name, quickLinks, func(c *wordCluster) {
				c.Start(0, 1, 2, 3, 4)
				c.Reach(1, 0)
				c.Include(0, []byte("a"))
				c.has(3, "a")
				left := c.Height(3)
				first, second := []int{3}, []int{2}
				if name == "snowman" { // it needs all of four validators, so only full nodes can fall behind
					first, second = nil, nil
				}
				c.Crash(first...)
				c.Include(0, []byte("b"))
				c.prunePast(left+4, 0, 1, 2, 4)

				c.Start(first...)
				c.has(3, "a", "b")
				c.At[5].Dial = []int{4} // a full node behind a full node
				c.Start(5)
				c.has(5, "a", "b")
				c.NoError(c.At[3].Warned(node.Pruned))

				c.Crash(3, 5)
				c.Crash(second...) // from now on the quorum needs the validator that has returned
				c.Start(3, 5)
				c.has(5, "a", "b")
				c.Include(5, []byte("c"))
				c.has(3, "a", "b", "c")
				c.prunePast(c.Height(5), 0, 5)
				_, err := c.Node(5).Certificate(c.Ctx, nodetest.Query(c, c.Node(5).Finalized).BlockNo-2)
				c.NoError(err, "it proves the blocks after its snapshot")
				c.Empty(c.Status(5).SnapshotConflict)
				c.Unblamed(0, 1, 3, 4, 5)
			})
		})
	}
}

func TestSignedSnapshotKeepsTheLaterBlocks(t *testing.T) {
	simulateWords(t, "tendermint", slowLinks, func(c *wordCluster) {
		c.change = func(_ int, cfg *wordConfig, _ *hosted.Config) { withBallast(cfg) }
		joinBusyChain(c.Cluster)
	})
}

// The validators change their encoding one at a time. With four encodings no snapshot has enough signers.
func TestDifferentSnapshotsOnlyWarn(t *testing.T) {
	simulateWords(t, "tendermint", quickLinks, func(c *wordCluster) {
		separators := []string{" ", "\n", "\t", "  ", " ", " "}
		c.change = func(i int, cfg *wordConfig, _ *hosted.Config) { cfg.Encode = encodeWords(separators[i]) }
		warning := func(i int, prefix string) (found health.Condition) {
			c.Await(i, "the warning "+prefix, func(tx *stm.Tx, n *wordNode) bool {
				found, _ = n.Health().Get(tx, health.Weakened)
				return strings.HasPrefix(found.Cause, prefix) && (found.Cause == "") == (prefix == "")
			})
			return found
		}
		c.Start(0, 1, 2, 3)
		c.Reach(1, 0)
		c.Include(0, []byte("a"))
		c.Include(0, []byte("b"))
		c.Contains(warning(0, "3 of 4 members sign other snapshots").Remedy, "Config.Encode")
		c.prunePast(8, 0, 1, 2, 3)
		c.has(0, "a", "b")

		c.Start(4)
		c.waitsFor(4, "members of weight 2 to offer the same snapshot")
		for i := 1; i < validators; i++ {
			separators[i] = " "
			c.Stop(i)
			c.Start(i)
			c.has(i, "a", "b")
		}
		c.has(4, "a", "b")
		warning(0, "")
		warning(4, "")
	})
}

func TestNodeSaysWhyItTakesNoSignedSnapshot(t *testing.T) {
	simulateWords(t, "tendermint", quickLinks, func(c *wordCluster) {
		signing, retain := false, 0
		c.change = func(i int, cfg *wordConfig, engine *hosted.Config) {
			if i < validators && !signing {
				engine.SnapshotEvery = 0
			} else if i == 5 {
				cfg.Retain = retain
			}
		}
		c.Start(0, 1, 2, 3, 5)
		c.Reach(1, 5)
		c.Include(5, []byte("a"))
		left := c.Height(5)
		c.Stop(5)
		c.Include(0, []byte("b"))
		c.prunePast(left+2, 0, 1, 2, 3)

		c.At[4].Join = true
		c.Start(4)
		c.ErrorIs(c.Ended(4), node.ErrNotJoined)
		c.Crash(4)
		c.At[4].OrReplay = true
		c.Start(4)
		c.waitsFor(4, "members to sign a snapshot")

		signing = true
		for i := range validators {
			c.Stop(i)
			c.Start(i)
			c.has(i, "a", "b")
		}
		c.has(4, "a", "b")

		c.Start(5)
		c.waitsFor(5, "keeps all blocks")
		c.Sleep(40 * time.Second)
		c.ErrorContains(c.At[5].Warned(node.Pruned), "keeps all blocks")
		c.Equal(left, c.Height(5))
		retain = 8
		c.Stop(5)
		c.Start(5)
		c.has(5, "a", "b")
	})
}

// A DAG's checkpoint has no decision, which the host requires of an application with snapshots.
func TestDAGNodeThatHasUsedStateSyncCanTurnToSignedSnapshots(t *testing.T) {
	simulateWords(t, "bullshark", quickLinks, func(c *wordCluster) {
		every := 0
		c.change = func(_ int, _ *wordConfig, engine *hosted.Config) { engine.SnapshotEvery = every }
		c.Start(0, 1, 2, 3)
		c.Reach(1, 0)
		c.Include(0, []byte("a"))
		c.prunePast(1, 0)
		c.At[4].Join = true
		c.Start(4)
		c.has(4, "a")
		every = 4
		c.Stop(4)
		c.Start(4)
		c.has(4, "a")
		c.Include(4, []byte("b"))
	})
}

func TestSignedSnapshotsRefuseWhatTheyCannotServe(t *testing.T) {
	for name, every := range map[string]int{"tendermint": -1, "raft": 4} {
		_, err := hosted.New(protocol(name), hosted.Config{Genesis: nodetest.Genesis(time.Unix(1e9, 0), validators), SnapshotEvery: every})
		require.ErrorContains(t, err, "Config.SnapshotEvery is")
	}
	simulate(t, "tendermint", func(c *cluster) {
		refuses := func(want string, mistake func(*config)) {
			c.Tune = func(_ int, cfg *config, engine *hosted.Config) {
				engine.SnapshotEvery = 4
				mistake(cfg)
			}
			c.Wipe(0)
			c.Start(0)
			c.ErrorContains(c.Ended(0), want)
			c.Crash(0)
		}
		refuses("ledger.Staked", func(*config) {})
		var states ledger.States[coin.State]
		refuses("ledger.Staked", func(cfg *config) { states, cfg.States = cfg.States, nil })

		var err error
		c.Genesis.Ledger, err = coin.EncodeAllocations(nodetest.Funds(1, 100)) // without stake
		c.NoError(err)
		refuses("Config.States is set", func(cfg *config) { cfg.States = states })
		refuses("need Config.Encode", func(cfg *config) { cfg.Encode, cfg.Decode = nil, nil })
		refuses("no pin", func(cfg *config) { cfg.JoinBlock = chain.Hash{1} })
		refuses("no pin", func(cfg *config) { cfg.CatchUp.Manual = true })
	})
}
