package cometbft

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	db "github.com/cometbft/cometbft-db"
	"github.com/cometbft/cometbft/abci/example/kvstore"
	"github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/libs/log"
	comet "github.com/cometbft/cometbft/mempool"
	"github.com/cometbft/cometbft/node"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/privval"
	"github.com/cometbft/cometbft/proxy"
	"github.com/cometbft/cometbft/types"
)

// theirs is nodes of CometBFT with its kvstore in memory.
type theirs struct {
	nodes []*node.Node
	done  chan int
}

// tuned is what makes it fast: no pause between blocks, none that are empty, gossip that looks for work every 2 ms, and connections without a limit of their rate.
func tuned(b *testing.B, dir string) *config.Config {
	c := config.DefaultConfig()
	c.SetRoot(dir)
	config.EnsureRoot(dir)
	c.DBBackend = "pebbledb"
	c.RPC.ListenAddress = ""
	c.TxIndex.Indexer = "null"
	c.BlockSync.Version = "v0"
	c.Consensus.TimeoutCommit, c.Consensus.SkipTimeoutCommit = 0, true
	c.Consensus.CreateEmptyBlocks = false
	c.Consensus.PeerGossipSleepDuration = 2 * time.Millisecond
	c.Mempool.Size, c.Mempool.CacheSize = 20_000, 100_000
	c.P2P.ListenAddress = "tcp://" + freeAddress(b)
	c.P2P.PexReactor, c.P2P.AllowDuplicateIP, c.P2P.AddrBookStrict = false, true, false
	c.P2P.FlushThrottleTimeout = time.Millisecond
	c.P2P.SendRate, c.P2P.RecvRate = 1<<30, 1<<30
	return c
}

// left is a database that is not closed: some of a node's tasks read it after the node's end, and panic.
func left(c *config.DBContext) (db.DB, error) {
	d, err := config.DefaultDBProvider(c)
	return open{d}, err
}

type open struct{ db.DB }

func (open) Close() error { return nil }

// freeAddress is one that nobody listens on: a node tells others the address that it was configured with.
func freeAddress(b *testing.B) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	return l.Addr().String()
}

func startTheirs(b *testing.B) network {
	t := &theirs{done: make(chan int, 10_000)}
	genesis := &types.GenesisDoc{ChainID: "bench", GenesisTime: time.Now(), ConsensusParams: types.DefaultConsensusParams(), InitialHeight: 1}
	var keys []*privval.FilePV
	var configs []*config.Config
	for i := range validators {
		c := tuned(b, filepath.Join(b.TempDir(), fmt.Sprint(i)))
		key := privval.NewFilePV(ed25519.GenPrivKey(), c.PrivValidatorKeyFile(), c.PrivValidatorStateFile())
		key.Save()
		genesis.Validators = append(genesis.Validators, types.GenesisValidator{PubKey: key.Key.PubKey, Power: 1})
		keys, configs = append(keys, key), append(configs, c)
	}
	var peers []string
	for i, c := range configs {
		c.P2P.PersistentPeers = strings.Join(peers, ",")
		key := &p2p.NodeKey{PrivKey: ed25519.GenPrivKey()}
		n, err := node.NewNode(c, keys[i], key, proxy.NewLocalClientCreator(kvstore.NewInMemoryApplication()),
			func() (*types.GenesisDoc, error) { return genesis, nil },
			left, node.DefaultMetricsProvider(c.Instrumentation), log.NewNopLogger())
		if err != nil {
			b.Fatal(err)
		}
		if i == 0 {
			t.listen(b, n)
		}
		if err := n.Start(); err != nil {
			b.Fatal(err)
		}
		peers = append(peers, p2p.IDAddressString(n.NodeInfo().ID(), strings.TrimPrefix(c.P2P.ListenAddress, "tcp://")))
		t.nodes = append(t.nodes, n)
	}
	t.awaitFirstBlock(b)
	return t
}

// awaitFirstBlock waits until every node has left block sync. Until then a node drops the
// transactions that it is sent, and without empty blocks nothing would bring them back.
func (t *theirs) awaitFirstBlock(b *testing.B) {
	deadline := time.Now().Add(time.Minute)
	for i, n := range t.nodes {
		for n.BlockStore().Height() == 0 || n.MempoolReactor().(interface{ WaitSync() bool }).WaitSync() {
			if time.Now().After(deadline) {
				b.Fatalf("CometBFT's node %d has no block after a minute", i)
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
}

// listen counts what the first node has committed.
func (t *theirs) listen(b *testing.B, n *node.Node) {
	blocks, err := n.EventBus().SubscribeUnbuffered(context.Background(), "bench", types.EventQueryNewBlock)
	if err != nil {
		b.Fatal(err)
	}
	go func() {
		for {
			select {
			case m := <-blocks.Out():
				if k := len(m.Data().(types.EventDataNewBlock).Block.Txs); k > 0 {
					t.done <- k
				}
			case <-blocks.Canceled():
				return
			}
		}
	}()
}

func (t *theirs) submit(_ context.Context, to int, raw []byte) error {
	return t.nodes[to].Mempool().CheckTx(raw, nil, comet.TxInfo{})
}

func (t *theirs) stop() {
	for _, n := range t.nodes {
		_ = n.Stop()
		n.Wait()
	}
}

func (t *theirs) committed() <-chan int { return t.done }
