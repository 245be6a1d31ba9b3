package abci

import (
	"context"
	"fmt"
	"io"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/abci/example/kvstore"
	v040 "github.com/cometbft/cometbft/abci/types"
	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	typespb "github.com/cometbft/cometbft/api/cometbft/types/v1"
	"github.com/gorilla/websocket"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestEveryParameterAppliesOrWarns(t *testing.T) {
	applied := strings.Fields(`block.max_bytes block.max_gas evidence.max_age_num_blocks evidence.max_age_duration
		evidence.max_bytes version.app feature.vote_extensions_enable_height`)
	warnings := func(p *blocks.Params) string {
		raw, err := new(p.ToProto()).Marshal()
		require.NoError(t, err)
		return strings.Join(blocks.State{Params: raw, Version: 2}.ParamWarnings(), "")
	}
	for section := range reflect.TypeFor[blocks.Params]().Fields() {
		for field := range section.Type.Fields() {
			name, _, _ := strings.Cut(section.Tag.Get("json")+"."+field.Tag.Get("json"), ",")
			p := new(blocks.DefaultParams())
			switch v := reflect.ValueOf(p).Elem().FieldByIndex(section.Index).FieldByIndex(field.Index); {
			case slices.Contains(applied, name):
				continue
			case v.CanInt():
				v.SetInt(7)
			default:
				v.Set(reflect.ValueOf([]string{"other"}))
			}
			require.Contains(t, warnings(p), name)
		}
	}
	p := new(blocks.DefaultParams())
	p.Block.MaxBytes = 22020096 // the default of 0.38
	require.Empty(t, warnings(p))
	p.Block.MaxBytes = 55600190 // the default of 0.40
	require.Empty(t, warnings(p))
	p.Block.MaxBytes = -1
	require.Contains(t, warnings(p), "block.max_bytes")

	c := newCluster(t, tendermint.Protocol(), 1)
	c.editGenesis(`"block":{`, `"blob":7,"block":{"max_txs":"1",`)
	g, err := blocks.ParseGenesis(c.base.Genesis)
	require.NoError(t, err)
	require.Equal(t, []string{"blob", "block.max_txs"}, g.UnknownParams)
}

func TestOtherKeyTypesNeverStopAChain(t *testing.T) {
	app := func() *journal {
		return &journal{onFinalize: func(q *comet.FinalizeBlockRequest, r *comet.FinalizeBlockResponse) {
			r.ValidatorUpdates = []comet.ValidatorUpdate{{PubKeyType: "secp256k1", PubKeyBytes: make([]byte, 33), Power: q.Height % 2}}
			r.ConsensusParamUpdates = &typespb.ConsensusParams{Validator: &typespb.ValidatorParams{PubKeyTypes: []string{"secp256k1"}}}
		}}
	}
	c := newCluster(t, tendermint.Protocol(), 1)
	mixed := &typespb.ConsensusParams{Validator: &typespb.ValidatorParams{PubKeyTypes: []string{"ed25519", "secp256k1"}}}
	byInitChain := c.start(0, &journal{onInit: comet.InitChainResponse{ConsensusParams: mixed}})
	byInitChain.reach(2)
	byInitChain.stop()
	c.editGenesis(`["ed25519"]`, `["ed25519","secp256k1"]`)
	n := c.start(0, app())
	n.reach(4)
	n.stop()
	n = c.startOn(0, serveApp(t, app()), n.config.Store)
	n.reach(8)
	require.Contains(t, n.awaitKind(paramsKind).Cause, "secp256k1")
	socket := n.subscribe("tm.event='NewBlock'")
	for range 2 { // one block adds the key, and one removes it
		require.Contains(t, socket.next(), `"pub_key_type":"secp256k1"`)
	}
	c.start(1, app()).reach(8)
}

// awaitKind waits until the node has a condition of a kind.
func (n *testNode) awaitKind(kind health.Kind) health.Condition {
	ctx, cancel := context.WithTimeout(n.t.Context(), patience)
	defer cancel()
	c, err := stm.Query(ctx, func(tx *stm.Tx) health.Condition {
		c, has := n.monitor.health.Get(tx, kind)
		tx.Check(has)
		return c
	})
	require.NoError(n.t, err)
	return c
}

// A chain that has stopped cannot switch rules, so this must hold under all of them.
func TestOtherKeyTypesAllowedLaterStopNoVersion(t *testing.T) {
	for version := range uint32(blocks.NewestVersion + 1) {
		for _, kind := range []string{"secp256k1", "bls12_381"} {
			t.Run(fmt.Sprint(kind, "/", version), func(t *testing.T) {
				c := newCluster(t, tendermint.Protocol(), 1)
				c.base.Versions.Ceiling = &version
				c.start(0, &journal{onFinalize: func(q *comet.FinalizeBlockRequest, r *comet.FinalizeBlockResponse) {
					r.ConsensusParamUpdates = &typespb.ConsensusParams{Validator: &typespb.ValidatorParams{PubKeyTypes: []string{"ed25519", kind}}}
					if q.Height > 1 {
						r.ValidatorUpdates = []comet.ValidatorUpdate{{PubKeyType: kind, PubKeyBytes: make([]byte, 33), Power: 1}}
					}
				}}).reach(4)
			})
		}
	}
}

// bulky proposes its own transactions for block 2, whatever room it is given.
type bulky struct {
	journal
	txs [][]byte
}

func (a *bulky) PrepareProposal(_ context.Context, r *comet.PrepareProposalRequest) (*comet.PrepareProposalResponse, error) {
	if r.Height != 2 {
		return &comet.PrepareProposalResponse{}, nil
	}
	return &comet.PrepareProposalResponse{Txs: a.txs}, nil
}

func TestLargeProposalIsCutToTheLargestBlock(t *testing.T) {
	require.Len(t, blocks.FirstFitting(make([][]byte, blocks.BlockTxsMax+1), 1), blocks.BlockTxsMax)
	long.SkipUnlessWide(t)
	onBothShapes(t, func(t *testing.T, p host.Protocol) {
		const largestBlock = 24 << 20
		txs := [][]byte{make([]byte, largestBlock), {1}}
		c := newCluster(t, p, 2)
		c.base.Timeout = 20 * time.Second
		c.editGenesis(`"max_bytes":"4194304"`, `"max_bytes":"-1"`)
		c.start(0, &bulky{txs: txs})
		c.start(1, &bulky{txs: txs}).reach(4)
		late := c.start(2, &journal{})
		late.reach(4)
		b, _, _, err := late.blocks.BlockAt(2)
		require.NoError(t, err)
		require.EqualValues(t, largestBlock, blocks.BytesOf(b.Txs))
	})
}

func TestLargeResponseStopsNothing(t *testing.T) {
	long.SkipUnlessWide(t)
	newCluster(t, tendermint.Protocol(), 1).start(0, &journal{onFinalize: func(q *comet.FinalizeBlockRequest, r *comet.FinalizeBlockResponse) {
		if q.Height == 1 {
			r.Events = []comet.Event{{Type: strings.Repeat("x", 129<<20)}}
		}
	}}).reach(2)
}

// upgraded is a later release of an application.
type upgraded struct{ v040.Application }

func (a upgraded) Info(ctx context.Context, q *v040.RequestInfo) (*v040.ResponseInfo, error) {
	r, err := a.Application.Info(ctx, q)
	r.AppVersion++
	return r, err
}

func TestHeadersHaveTheFoundersAppVersion(t *testing.T) {
	c := newCluster(t, tendermint.Protocol(), 1)
	c.startKVStore(0).reach(3)
	late := c.startOn(1, serveCometApp(t, upgraded{kvstore.NewInMemoryApplication()}), store.NewMemory())
	late.reach(3)
	for height := range int64(3) {
		b, err := late.rpc.Block(t.Context(), new(height+1))
		require.NoError(t, err)
		require.Equal(t, kvstore.AppVersion, b.Block.Version.App)
		require.Equal(t, b.BlockID.Hash, b.Block.Hash())
	}
	require.Error(t, late.newAdapter(t.Context()).checkAppVersion(late.genesis.State, blocks.Block{Extra: &blocks.BlockExtra{AppVersion: 7}}))
}

func TestStatusHasTheAppHashOfItsHeader(t *testing.T) {
	n := newCluster(t, tendermint.Protocol(), 1).start(0, &journal{})
	n.reach(3)
	status, err := n.rpc.Status(t.Context())
	require.NoError(t, err)
	b, err := n.rpc.Block(t.Context(), &status.SyncInfo.LatestBlockHeight)
	require.NoError(t, err)
	require.Equal(t, b.Block.AppHash, status.SyncInfo.LatestAppHash)
}

// Otherwise nodes of two releases would seem to have forked.
func TestStatusKeepsItsAppHashUnderOlderRules(t *testing.T) {
	c := newCluster(t, tendermint.Protocol(), 1)
	c.base.Versions.Ceiling = new(uint32(1))
	n := c.start(0, &journal{})
	n.reach(3)
	status, err := n.rpc.Status(t.Context())
	require.NoError(t, err)
	results, err := n.rpc.BlockResults(t.Context(), &status.SyncInfo.LatestBlockHeight)
	require.NoError(t, err)
	require.EqualValues(t, results.AppHash, status.SyncInfo.LatestAppHash)
}

func TestNoBroadcastKeepsTransactionsFromPeers(t *testing.T) {
	c := newCluster(t, tendermint.Protocol(), 1)
	validator := c.start(0, &journal{})
	control := c.start(1, &journal{})
	c.base.Mempool.NoBroadcast = true
	private := c.start(2, &journal{})
	private.reach(1)
	private.submit("private")
	private.reach(control.include("public") + 5)
	require.ErrorContains(t, errorOf(validator.rpc.Tx(t.Context(), hashOf([]byte("private")), false)), "not found")
}

func TestConfiguredRPCLimitsApply(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, tendermint.Protocol(), 1)
	c.base.RPC = RPCConfig{BatchMax: 1, WebsocketsMax: 1, SubscriptionsMax: 1, BroadcastWait: 200 * time.Millisecond}
	n := c.start(0, &journal{})
	socket := n.subscribe("tm.event='Tx'")
	require.Contains(t, socket.call("subscribe", "tm.event='NewBlock'"), "1 reached")
	_, refusal, err := websocket.DefaultDialer.Dial(n.websocketURL(), nil)
	require.Error(t, err)
	cause, err := io.ReadAll(refusal.Body)
	require.NoError(t, err)
	require.Contains(t, string(cause), "limit is 1")
	require.ErrorContains(t, errorOf(n.rpc.BroadcastTxCommit(ctx, []byte("until 9999"))), "limit is 200ms")

	const call = `{"jsonrpc": "2.0", "id": 1, "method": "health"}`
	answer := httptest.NewRecorder()
	n.Handler().ServeHTTP(answer, httptest.NewRequest("POST", "/", strings.NewReader("["+call+","+call+"]")))
	require.Contains(t, answer.Body.String(), "exceeds maximum (1)")
}

func TestConfiguredLimitsApply(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, tendermint.Protocol(), 3)
	c.base.Interval = time.Hour
	c.base.Mempool = MempoolConfig{TxsMax: 2, BytesMax: 12, TxBytesMax: 8, NoRecheck: true}
	c.base.RPC = RPCConfig{RequestBytesMax: 500}
	c.base.Versions.Ceiling = new(uint32) // or the first block would wait for the founders, who do not run
	n := c.start(3, &journal{})
	send := func(size int) error { return errorOf(n.rpc.BroadcastTxSync(ctx, make([]byte, size))) }
	n.submit("until 0")
	require.ErrorContains(t, send(500), "body too large")
	require.ErrorContains(t, send(9), "limit is 8")
	require.ErrorContains(t, send(6), "mempool is full")
	require.NoError(t, send(1))
	require.ErrorContains(t, send(2), "mempool is full")

	a := n.newAdapter(ctx)
	set(ctx, a.proposedAt, time.Now().Add(-time.Second))
	fills, err := stm.Query(ctx, a.work)
	require.NoError(t, err)
	require.True(t, fills, "a pipeline must not double the interval")
	require.NoError(t, errorOf(a.Apply(ctx, consensus.Decided{Height: 1, Payload: a.testBlock(ctx, nil)})))
	require.Len(t, n.pool.Load(ctx), 2)
}
