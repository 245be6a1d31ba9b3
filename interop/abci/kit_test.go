package abci

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cometbft/cometbft/abci/example/kvstore"
	abciserver "github.com/cometbft/cometbft/abci/server"
	v040 "github.com/cometbft/cometbft/abci/types"
	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/cometbft/cometbft/crypto/ed25519"
	cometjson "github.com/cometbft/cometbft/libs/json"
	rpcclient "github.com/cometbft/cometbft/rpc/client/http"
	"github.com/cometbft/cometbft/types"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const patience = time.Minute

func testKey(i int) sign.PrivateKey { return sign.KeyFromSeed([32]byte{byte(i + 1)}) }

func update(i int, power int64) comet.ValidatorUpdate {
	key := testKey(i).Public()
	return comet.ValidatorUpdate{PubKeyType: "ed25519", PubKeyBytes: key[:], Power: power}
}

// cometUpdate is update in the form of CometBFT v0.40.
func cometUpdate(i int, power int64) v040.ValidatorUpdate {
	return v040.Ed25519ValidatorUpdate(update(i, power).PubKeyBytes, power)
}

func powerTx(i int, power int64) string {
	return string(kvstore.MakeValSetChangeTx(cometUpdate(i, power).PubKey, power))
}

// SocketPath returns a new path that is short enough for a Unix socket.
func SocketPath(t testing.TB) string {
	dir, err := os.MkdirTemp("", "abci")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	return filepath.Join(dir, "app")
}

// serveApp runs an application that has the messages of CometBFT v1.0.
func serveApp(t testing.TB, app application) (address string) {
	return serveRaw(t, (&appServer{app: app}).serve)
}

// serveCometApp runs an application in the socket server of CometBFT v0.40.
func serveCometApp(t testing.TB, app v040.Application) (address string) {
	address = "unix://" + SocketPath(t)
	server := abciserver.NewSocketServer(address, app)
	require.NoError(t, server.Start())
	t.Cleanup(func() { require.NoError(t, server.Stop()) })
	return address
}

func serveKVStore(t testing.TB) (address string) {
	return serveCometApp(t, kvstore.NewInMemoryApplication())
}

// serveRaw calls handle for each connection.
func serveRaw(t testing.TB, handle func(net.Conn)) (address string) {
	listener, err := net.Listen("unix", SocketPath(t))
	require.NoError(t, err)
	var tasks sync.WaitGroup
	tasks.Go(func() {
		for c, err := listener.Accept(); err == nil; c, err = listener.Accept() {
			tasks.Go(func() { defer c.Close(); handle(c) })
		}
	})
	t.Cleanup(func() { listener.Close(); tasks.Wait() })
	return "unix://" + listener.Addr().String()
}

// cluster has nodes in this process, on a network in memory.
type cluster struct {
	testing.TB
	net  *simnet.Net
	base Config
	wrap func(host.Network) host.Network // optional
}

func newCluster(t testing.TB, p host.Protocol, validators int) *cluster {
	c := &cluster{TB: t, net: simnet.New(simnet.Config{Latency: time.Millisecond})}
	c.base = Config{Protocol: p, Timeout: 300 * time.Millisecond, Interval: 5 * time.Millisecond, EmptyInterval: 30 * time.Millisecond}
	doc := blocks.GenesisDoc{ChainID: "test"}
	for i := range validators {
		doc.Validators = append(doc.Validators, types.GenesisValidator{PubKey: ed25519.PubKey(update(i, 0).PubKeyBytes), Power: 10})
		c.base.Peers = append(c.base.Peers, fmt.Sprint("node", i))
	}
	require.NoError(t, doc.ValidateAndComplete())
	var err error
	c.base.Genesis, err = cometjson.Marshal(doc)
	require.NoError(t, err)
	return c
}

func (c *cluster) editGenesis(old, new string) {
	require.Contains(c, string(c.base.Genesis), old)
	c.base.Genesis = []byte(strings.Replace(string(c.base.Genesis), old, new, 1))
}

func (c *cluster) config(i int, app string, st store.Store) Config {
	network, err := c.net.Join(c.Context(), p2p.PeerID(fmt.Sprint("node", i)), simnet.NodeConfig{})
	require.NoError(c, err)
	config := c.base
	config.App, config.Key, config.Store, config.Network = app, testKey(i), st, network
	if c.wrap != nil {
		config.Network = c.wrap(network)
	}
	return config
}

type testNode struct {
	*Node
	t     testing.TB
	rpc   *rpcclient.HTTP
	ended *stm.Var[error]
	stop  func()
}

func (c *cluster) start(i int, app application) *testNode {
	return c.startOn(i, serveApp(c.TB, app), store.NewMemory())
}

func (c *cluster) startKVStore(i int) *testNode {
	return c.startOn(i, serveKVStore(c.TB), store.NewMemory())
}

func (c *cluster) startOn(i int, app string, st store.Store) *testNode {
	node, err := New(c.config(i, app, st))
	require.NoError(c, err)
	return c.run(node)
}

func (c *cluster) run(node *Node) *testNode {
	n, server := &testNode{Node: node, t: c.TB, ended: stm.NewVar[error](nil)}, httptest.NewServer(node.Handler())
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { set(ctx, n.ended, node.Run(ctx)) })
	n.stop = func() { cancel(); running.Wait(); server.Close() }
	c.Cleanup(n.stop)
	var err error
	n.rpc, err = rpcclient.New(server.URL, "/websocket")
	require.NoError(c, err)
	return n
}

// await returns nil once a condition holds, or the error that the node has ended with.
func (n *testNode) await(holds func(Status) bool) error {
	ctx, cancel := context.WithTimeout(n.t.Context(), patience)
	defer cancel()
	return stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(n.ended.Get(tx) != nil || n.replica.Get(tx) != nil && holds(n.Status(tx)))
		return n.ended.Get(tx)
	})
}

func (n *testNode) failure() error { return n.await(func(Status) bool { return false }) }

func (n *testNode) reach(height int64) {
	n.t.Helper()
	require.NoError(n.t, n.await(func(s Status) bool { return s.Height >= height }))
}

func (n *testNode) height() int64 { return n.view.Load(n.t.Context()).Height }

func (n *testNode) submit(tx string) {
	n.t.Helper()
	n.reach(0)
	r, err := n.rpc.BroadcastTxSync(n.t.Context(), []byte(tx))
	require.NoError(n.t, err)
	require.Zero(n.t, r.Code)
}

// include submits a transaction and returns the height of its block.
func (n *testNode) include(tx string) int64 {
	n.t.Helper()
	n.submit(tx)
	for range 1000 {
		height := n.height()
		if at, err := n.blocks.PositionOf(sha256.Sum256([]byte(tx))); err == nil && at.Height <= height {
			return at.Height
		}
		n.reach(height + 1)
	}
	n.t.Fatalf("%.80q is in no block", tx)
	return 0
}

func (n *testNode) value(key string) string {
	n.t.Helper()
	r, err := n.rpc.ABCIQuery(n.t.Context(), "", []byte(key))
	require.NoError(n.t, err)
	return string(r.Response.Value)
}

// unstarted returns a node that does not run, for tests of its components.
func unstarted(t *testing.T, edit ...func(*cluster)) *Node {
	c := newCluster(t, tendermint.Protocol(), 1)
	for _, apply := range edit {
		apply(c)
	}
	n, err := New(c.config(0, "unix://unused", store.NewMemory()))
	require.NoError(t, err)
	return n
}

// syncerFromGenesis returns a new syncer that trusts the first validators.
func (n *Node) syncerFromGenesis() (*syncer, error) {
	s := n.newSyncer()
	return s, s.chooseTrust(n.genesis.State)
}

// afterEmptyBlock returns the state after a block of version 2 that has only evidence.
func afterEmptyBlock(t *testing.T, s blocks.State, votes ...blocks.DoubleVote) blocks.State {
	b := blocks.Block{Height: s.Height + 1, Time: s.Time + 1, Commit: new(blocks.LastCommit), Extra: &blocks.BlockExtra{DoubleVotes: votes}}
	next, err := s.AfterBlock(b, new(comet.FinalizeBlockResponse))
	require.NoError(t, err)
	return next
}

// attached returns a node that is connected to its application and runs no task, for a test that takes their place.
func (c *cluster) attached(i int, app application, st store.Store) *Node {
	address := serveApp(c.TB, app)
	n, err := New(c.config(i, address, st))
	require.NoError(c, err)
	dialed := make(chan error, 1)
	var running sync.WaitGroup
	running.Go(func() {
		_ = registry.Run(c.Context(), func(ctx context.Context, s *registry.Scope) error { // it ends with the test
			dialed <- n.app.Dial(ctx, s, "unix", strings.TrimPrefix(address, "unix://"), n.config.Report, n.config.Report)
			<-ctx.Done()
			return nil
		})
	})
	c.Cleanup(running.Wait)
	require.NoError(c, <-dialed)
	return n
}

// caughtUp brings the application of an attached node to the end of the store, and returns the adapter.
func (n *Node) caughtUp(t *testing.T) *adapter {
	tip, err := n.executor.handshake(t.Context())
	require.NoError(t, err)
	n.view.Publish(t.Context(), tip)
	return n.newAdapter(t.Context())
}

// applyNext decides a block of version 1.
func (a *adapter) applyNext(ctx context.Context, txs ...string) error {
	return errorOf(a.Apply(ctx, consensus.Decided{Height: a.view.Load(ctx).Decision + 1, Payload: a.signedBlock(ctx, nil, txs...)}))
}

// reportLog collects what a node reports.
type reportLog struct {
	mutex sync.Mutex
	all   error
}

func (l *reportLog) add(err error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.all = errors.Join(l.all, err)
}

// take returns the reports since the last call.
func (l *reportLog) take() error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	all := l.all
	l.all = nil
	return all
}
