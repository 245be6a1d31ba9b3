package abci

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cometbft/cometbft/abci/example/kvstore"
	v040 "github.com/cometbft/cometbft/abci/types"
	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	typespb "github.com/cometbft/cometbft/api/cometbft/types/v1"
	"github.com/cometbft/cometbft/types"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/store"
)

func TestEveryProtocolChangesValidatorsAndReplays(t *testing.T) {
	protocols := []host.Protocol{jolteon.BroadcastVotes.Protocol()} // it commits nothing without fillers
	for _, e := range builtin.Catalog() {
		if CheckProtocol(e.Protocol) == nil {
			protocols = append(protocols, e.Protocol)
		}
	}
	for _, p := range protocols {
		name, _ := p.Describe()
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, p, 3)
			first, second, leaver, joiner := c.start(0, &journal{}), c.start(1, &journal{}), c.start(2, &journal{}), c.start(3, &journal{})
			added := joiner.include("power 3 20") // it does not propose yet, so this needs gossip
			removed := first.include("power 2 0")
			first.reach(removed + 2)
			for height, want := range map[int64]int{added + 1: 3, added + 2: 4, removed + 2: 3} {
				set, err := first.rpc.Validators(t.Context(), &height, nil, nil)
				require.NoError(t, err)
				require.Len(t, set.Validators, want, "height %d", height)
				b, err := first.rpc.Block(t.Context(), &height)
				require.NoError(t, err)
				require.EqualValues(t, types.NewValidatorSet(set.Validators).Hash(), b.Block.ValidatorsHash)
			}
			leaver.stop()
			second.stop()
			second = c.startOn(1, serveApp(t, &journal{}), second.config.Store)
			joiner.reach(second.include("after the replay") + 1)
		})
	}
}

func TestInvalidValidatorUpdateChangesNothing(t *testing.T) {
	for cause, updates := range map[string][]comet.ValidatorUpdate{
		"would be empty":  {update(0, 0)},
		"overflows":       {update(1, math.MaxInt64), update(2, math.MaxInt64)},
		"duplicate key":   {update(1, 1), update(1, 2)},
		"negative power":  {update(1, -1)},
		"not a validator": {update(1, 0)},
		"secp256k1":       {{PubKeyType: "secp256k1", PubKeyBytes: make([]byte, 33), Power: 1}},
		"31 bytes":        {{PubKeyType: "ed25519", PubKeyBytes: make([]byte, 31), Power: 1}},
	} {
		t.Run(cause, func(t *testing.T) {
			var fixed atomic.Bool
			app := &journal{onFinalize: func(q *comet.FinalizeBlockRequest, r *comet.FinalizeBlockResponse) {
				if q.Height == 2 && !fixed.Load() {
					r.ValidatorUpdates = updates
				}
			}}
			c := newCluster(t, tendermint.Protocol(), 1)
			n := c.start(0, app)
			require.ErrorIs(t, n.failure(), ErrValidatorUpdate)
			require.ErrorContains(t, n.failure(), cause)
			tip, _, err := n.identity.loadTip()
			require.NoError(t, err)
			require.Equal(t, []int64{1, 1}, []int64{tip.Height, app.commits.Load()})
			fixed.Store(true)
			c.startOn(0, n.config.App, n.config.Store).reach(2)
		})
	}
}

func TestRefusalsNameTheCause(t *testing.T) {
	genesis := func(old, new string) func(*cluster) { return func(c *cluster) { c.editGenesis(old, new) } }
	for cause, edit := range map[string]func(*cluster){
		"Got: -7":                     genesis(`"block":`, `"abci":{"vote_extensions_enable_height":"-7"},"block":`),
		"secp256k1":                   genesis(`["ed25519"]`, `["secp256k1"]`),
		"genesis_time":                genesis(`genesis_time`, `time`),
		"no pub_key":                  genesis(`"pub_key"`, `"key"`),
		"35 bytes":                    genesis(`"value":"`, `"value":"AAAA`),
		"Cosmos SDK":                  genesis(`"consensus_params"`, `"consensus"`),
		"protocol raft":               func(c *cluster) { c.base.Protocol = raft.Protocol() },
		"gRPC":                        func(c *cluster) { c.base.App = "grpc" + strings.TrimPrefix(c.base.App, "unix") },
		"Retain is -1":                func(c *cluster) { c.base.Retain = -1 },
		": consensus_state, EndBlock": func(c *cluster) { c.base.Requires = []string{"tx", "commit", "consensus_state", "Commit", "EndBlock"} },
	} {
		c := newCluster(t, tendermint.Protocol(), 1)
		c.base.App = "unix://" + SocketPath(t)
		edit(c)
		_, err := New(c.config(0, c.base.App, store.NewMemory()))
		require.ErrorContains(t, err, cause)
	}
	params := blocks.DefaultParams().ToProto()
	params.Validator.PubKeyTypes = []string{"secp256k1"}
	err := newCluster(t, tendermint.Protocol(), 1).start(0, &journal{onInit: comet.InitChainResponse{ConsensusParams: &params}}).failure()
	require.ErrorIs(t, err, ErrUnsupported)
	require.ErrorContains(t, err, "secp256k1")
	require.ErrorIs(t, newCluster(t, tendermint.Protocol(), 0).start(0, &journal{}).failure(), ErrValidatorUpdate)
}

// interruptCommit returns a proxy that fails one Commit of a block with transactions, before or after
// passing it on. CometBFT's server may close the socket before it has sent an exception of its own.
func interruptCommit(t *testing.T, app string, after bool) (address string) {
	var armed, done atomic.Bool
	return serveRaw(t, func(node net.Conn) {
		server, err := net.Dial("unix", strings.TrimPrefix(app, "unix://"))
		if err != nil {
			return
		}
		defer server.Close()
		var frame bytes.Buffer // it is passed on as it came, since decoding drops the fields of other versions
		for q := new(comet.Request); v040.ReadMessage(io.TeeReader(node, &frame), q) == nil; frame.Reset() {
			if finalize := q.GetFinalizeBlock(); finalize != nil {
				armed.Store(len(finalize.Txs) > 0)
			}
			fails := q.GetCommit() != nil && armed.Load() && !done.Swap(true)
			r := new(comet.Response)
			if !fails || after {
				err = errors.Join(errorOf(frame.WriteTo(server)), v040.WriteMessage(v040.ToRequestFlush(), server),
					v040.ReadMessage(server, r), v040.ReadMessage(server, new(comet.Response)))
			}
			if fails {
				r = exception(errors.New("interrupted"))
			}
			if err != nil || v040.WriteMessage(r, node) != nil {
				return
			}
		}
	})
}

func TestCrashAroundCommitLosesAndRepeatsNothing(t *testing.T) {
	for _, after := range []bool{false, true} {
		for want, app := range map[string]string{"1": serveKVStore(t), "": serveApp(t, &journal{})} {
			c := newCluster(t, tendermint.Protocol(), 1)
			n := c.startOn(0, interruptCommit(t, app, after), store.NewMemory())
			n.submit("a=1")
			require.ErrorContains(t, n.failure(), `Commit: exception "interrupted"`)
			n = c.startOn(0, n.config.App, n.config.Store)
			n.include("b=2")
			require.Equal(t, want, n.value("a"))
			n.stop()
		}
	}
}

func TestMismatchesStopTheNode(t *testing.T) {
	wrong := func() *journal {
		return &journal{onFinalize: func(_ *comet.FinalizeBlockRequest, r *comet.FinalizeBlockResponse) { r.AppHash = []byte{0xBA, 0xD0} }}
	}
	c := newCluster(t, tendermint.Protocol(), 1)
	n := c.start(0, &journal{})
	err := c.start(1, wrong()).failure()
	require.ErrorIs(t, err, host.ErrDiverged)
	require.ErrorContains(t, err, "block 1, app hash BAD0")
	n.reach(2) // it confirms block 1
	n.stop()
	require.ErrorContains(t, c.startOn(0, serveApp(t, wrong()), n.config.Store).failure(), "app hash after block 1 is BAD0, the chain's is")
	require.ErrorContains(t, c.startOn(0, n.config.App, store.NewMemory()).failure(), "but the node has 0")
	c.editGenesis(`"test"`, `"other"`)
	require.ErrorIs(t, c.startOn(0, n.config.App, n.config.Store).failure(), ErrConfig)
}

func TestRPCWithCometBFTsClient(t *testing.T) {
	c, ctx := newCluster(t, tendermint.Protocol(), 1), t.Context()
	c.editGenesis(`"initial_height":"1"`, `"initial_height":"1000"`)
	c.editGenesis(`{`, "\ufeff{\r\n")
	n, tx := c.startKVStore(0), types.Tx("k="+strings.Repeat("v", blocks.TxBytesMax-2))
	n.reach(1000)
	done, err := n.rpc.BroadcastTxCommit(ctx, tx)
	require.NoError(t, err)
	require.Len(t, done.TxResult.Events, 2)
	found, err := n.rpc.Tx(ctx, tx.Hash(), false)
	require.NoError(t, err)
	require.True(t, found.Height == done.Height && string(found.Tx) == "k="+n.value("k"))
	results, err := n.rpc.BlockResults(ctx, &done.Height)
	require.NoError(t, err)
	require.Len(t, results.TxsResults, 1)
	n.reach(done.Height + 1) // its header has the app hash
	status, err := n.rpc.Status(ctx)
	require.NoError(t, err)
	require.EqualValues(t, results.AppHash, status.SyncInfo.LatestAppHash)
	require.EqualValues(t, 1000, status.SyncInfo.EarliestBlockHeight)
	checked, err := n.rpc.CheckTx(ctx, types.Tx("invalid"))
	require.NoError(t, err)
	require.Equal(t, kvstore.CodeTypeInvalidTxFormat, checked.Code)

	for cause, err := range map[string]error{
		"already exists":                       errorOf(n.rpc.BroadcastTxAsync(ctx, tx)),
		"1048577 bytes, limit":                 errorOf(n.rpc.BroadcastTxSync(ctx, append(tx, 'v'))),
		"height is 999":                        errorOf(n.rpc.Block(ctx, new(int64(999)))),
		"page is 2":                            errorOf(n.rpc.Validators(ctx, nil, new(2), nil)),
		"hash has 1 bytes":                     errorOf(n.rpc.Tx(ctx, []byte{1}, false)),
		"not found":                            errorOf(n.rpc.Tx(ctx, hashOf(nil), false)),
		"not supported: route consensus_state": errorOf(n.rpc.ConsensusState(ctx)),
	} {
		require.ErrorContains(t, err, cause)
	}
}

func errorOf[T any](_ T, err error) error { return err }

func TestMempoolFollowsParametersAndRechecks(t *testing.T) {
	var largest atomic.Int64
	n := newCluster(t, tendermint.Protocol(), 0).start(0, &journal{
		onInit: comet.InitChainResponse{Validators: []comet.ValidatorUpdate{update(0, 1)}},
		onFinalize: func(q *comet.FinalizeBlockRequest, r *comet.FinalizeBlockResponse) {
			largest.Store(max(largest.Load(), int64(len(q.Txs))))
			r.ConsensusParamUpdates = &typespb.ConsensusParams{Block: &typespb.BlockParams{MaxBytes: -1, MaxGas: 10}}
		},
	})
	n.reach(1)
	require.ErrorContains(t, errorOf(n.rpc.BroadcastTxSync(t.Context(), make([]byte, 11))), "11 gas, limit is 0 to 10")
	n.submit(fmt.Sprint("until ", n.height()+5)) // it takes the gas of each block until a recheck drops it
	for i := range 9 {
		n.submit(fmt.Sprint("tx ", i))
	}
	n.reach(n.include("last") + 1)
	require.LessOrEqual(t, largest.Load(), int64(2))
	pending, err := n.rpc.NumUnconfirmedTxs(t.Context())
	require.NoError(t, err)
	require.Zero(t, pending.Total)
}
