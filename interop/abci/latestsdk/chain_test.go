//go:build latestsdk

package latestsdk

import (
	"context"
	"crypto/ed25519"
	"net/http/httptest"
	"path/filepath"
	"sync"
	"testing"
	"time"

	abciserver "github.com/cometbft/cometbft/abci/server"
	cometkeys "github.com/cometbft/cometbft/crypto/ed25519"
	cometjson "github.com/cometbft/cometbft/libs/json"
	rpcclient "github.com/cometbft/cometbft/rpc/client/http"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/cosmos-sdk/client"
	clienttx "github.com/cosmos/cosmos-sdk/client/tx"
	"github.com/cosmos/cosmos-sdk/crypto/keys/secp256k1"
	"github.com/cosmos/cosmos-sdk/server"
	sdk "github.com/cosmos/cosmos-sdk/types"
	"github.com/cosmos/cosmos-sdk/types/tx/signing"
	authsigning "github.com/cosmos/cosmos-sdk/x/auth/signing"
	banktypes "github.com/cosmos/cosmos-sdk/x/bank/types"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/interop/abci"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store/pebble"
)

const patience = 2 * time.Minute

func TestPaymentsOutlastARestart(t *testing.T) {
	c, payee := newChain(t), sdk.AccAddress("a payee of 20 bytes.")
	stop := c.start()
	first := c.pay(payee, 5, 0)
	require.EqualValues(t, 5, c.balance(payee))
	stop()

	c.start()
	found, err := c.rpc.Tx(t.Context(), first.Hash(), false)
	require.NoError(t, err)
	require.Equal(t, first, found.Tx)
	c.pay(payee, 7, 1)
	require.EqualValues(t, 12, c.balance(payee))
	require.EqualValues(t, genesisCoins-12, c.balance(c.payerAddress()))
}

// chain has one validator, whose node and application keep their data in dir.
type chain struct {
	t         *testing.T
	dir       string
	genesis   []byte
	validator sign.PrivateKey
	payer     *secp256k1.PrivKey

	txs client.TxConfig // these two are set by start
	rpc *rpcclient.HTTP
}

// newChain writes the genesis with the application's CometBFT, so it has that release's parameters.
func newChain(t *testing.T) *chain {
	c := &chain{t: t, dir: t.TempDir(), validator: sign.KeyFromSeed([32]byte{1}), payer: secp256k1.GenPrivKey()}
	key := c.validator.Public()
	doc := types.GenesisDoc{ChainID: chainID, Validators: []types.GenesisValidator{{PubKey: cometkeys.PubKey(key[:]), Power: 10}}}
	require.NoError(t, doc.ValidateAndComplete())
	var err error
	c.genesis, err = cometjson.Marshal(doc)
	require.NoError(t, err)
	return c
}

func (c *chain) payerAddress() sdk.AccAddress { return sdk.AccAddress(c.payer.PubKey().Address()) }

// start runs the application and the node until stop is called or the test ends. It returns after a new
// block, since the SDK checks transactions against the last block that it has committed since its own start.
func (c *chain) start() (stop func()) {
	t := c.t
	app, txs := openApp(t, c.dir, c.payerAddress())
	next := app.LastBlockHeight() + 1
	address := "tcp://" + testport.Address(testport.Reserve(t, 1))
	socket := abciserver.NewSocketServer(address, server.NewCometABCIWrapper(app))
	require.NoError(t, socket.Start())

	site := httptest.NewUnstartedServer(nil)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error { return c.runNode(ctx, s, address, site) })
		assert.ErrorIs(t, err, context.Canceled)
	})
	stop = sync.OnceFunc(func() {
		cancel()
		running.Wait()
		site.Close()
		assert.NoError(t, socket.Stop())
		assert.NoError(t, app.Close())
	})
	t.Cleanup(stop)

	rpc, err := rpcclient.NewWithTimeout("http://"+site.Listener.Addr().String(), "/websocket", uint(patience.Seconds()))
	require.NoError(t, err)
	c.txs, c.rpc = txs, rpc
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		_, err := rpc.Block(ctx, &next)
		assert.NoError(t, err)
	}, patience, 50*time.Millisecond)
	return stop
}

// runNode runs the validator beside the application at an address, and serves its RPC on site.
func (c *chain) runNode(ctx context.Context, s *registry.Scope, app string, site *httptest.Server) error {
	seed := c.validator.Seed()
	network, err := libp2p.Listen(s, libp2p.HostConfig{Key: ed25519.NewKeyFromSeed(seed[:]), Listen: "/ip4/127.0.0.1/tcp/0"})
	if err != nil {
		return err
	}
	db, err := pebble.Open(s, filepath.Join(c.dir, "synod"), pebble.Config{})
	if err != nil {
		return err
	}
	node, err := abci.New(abci.Config{
		App: app, Genesis: c.genesis, Protocol: tendermint.Protocol(), Key: c.validator, Store: db, Network: network,
		RPC: abci.RPCConfig{BroadcastWait: patience},
	})
	if err != nil {
		return err
	}
	site.Config.Handler = node.Handler()
	site.Start()
	return node.Run(ctx)
}

// pay signs a payment with the payer's sequence number, and returns it once it has succeeded in a block.
func (c *chain) pay(to sdk.AccAddress, amount int64, sequence uint64) types.Tx {
	const mode = signing.SignMode_SIGN_MODE_DIRECT
	t, b, key := c.t, c.txs.NewTxBuilder(), c.payer.PubKey()
	require.NoError(t, b.SetMsgs(banktypes.NewMsgSend(c.payerAddress(), to, coins(amount))))
	b.SetGasLimit(200_000)
	// The signed bytes include the signer's key and mode, so those are set first.
	require.NoError(t, b.SetSignatures(signing.SignatureV2{PubKey: key, Data: &signing.SingleSignatureData{SignMode: mode}, Sequence: sequence}))
	signer := authsigning.SignerData{Address: c.payerAddress().String(), ChainID: chainID, AccountNumber: accountNumber, Sequence: sequence, PubKey: key}
	signature, err := clienttx.SignWithPrivKey(t.Context(), mode, signer, b, c.payer, c.txs, sequence)
	require.NoError(t, err)
	require.NoError(t, b.SetSignatures(signature))
	tx, err := c.txs.TxEncoder()(b.GetTx())
	require.NoError(t, err)

	done, err := c.rpc.BroadcastTxCommit(t.Context(), tx)
	require.NoError(t, err)
	require.Zero(t, done.CheckTx.Code, done.CheckTx.Log)
	require.Zero(t, done.TxResult.Code, done.TxResult.Log)
	return tx
}

// balance asks the bank with the SDK's client, through the node's RPC.
func (c *chain) balance(of sdk.AccAddress) int64 {
	bank := banktypes.NewQueryClient(client.Context{}.WithClient(c.rpc))
	answer, err := bank.Balance(c.t.Context(), &banktypes.QueryBalanceRequest{Address: of.String(), Denom: denom})
	require.NoError(c.t, err)
	return answer.Balance.Amount.Int64()
}
