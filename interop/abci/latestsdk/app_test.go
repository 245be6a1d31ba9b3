//go:build latestsdk

package latestsdk

import (
	"testing"

	"cosmossdk.io/log/v2"
	abcitypes "github.com/cometbft/cometbft/abci/types"
	dbm "github.com/cosmos/cosmos-db"
	"github.com/cosmos/cosmos-sdk/baseapp"
	"github.com/cosmos/cosmos-sdk/client"
	"github.com/cosmos/cosmos-sdk/codec/address"
	codectest "github.com/cosmos/cosmos-sdk/codec/testutil"
	cryptocodec "github.com/cosmos/cosmos-sdk/crypto/codec"
	"github.com/cosmos/cosmos-sdk/runtime"
	storetypes "github.com/cosmos/cosmos-sdk/store/v2/types"
	sdk "github.com/cosmos/cosmos-sdk/types"
	"github.com/cosmos/cosmos-sdk/x/auth/ante"
	authkeeper "github.com/cosmos/cosmos-sdk/x/auth/keeper"
	authtx "github.com/cosmos/cosmos-sdk/x/auth/tx"
	authtypes "github.com/cosmos/cosmos-sdk/x/auth/types"
	bankkeeper "github.com/cosmos/cosmos-sdk/x/bank/keeper"
	banktypes "github.com/cosmos/cosmos-sdk/x/bank/types"
	consensuskeeper "github.com/cosmos/cosmos-sdk/x/consensus/keeper"
	"github.com/stretchr/testify/require"
)

const (
	chainID       = "latest-1"
	denom         = "stake"
	genesisCoins  = 1000
	accountNumber = 1 // of the account that has them
)

func coins(amount int64) sdk.Coins { return sdk.NewCoins(sdk.NewInt64Coin(denom, amount)) }

// openApp opens the chain's state in dir. A new chain gives all coins to one account, and keeps the
// validators of its genesis. The second result encodes and signs the chain's transactions.
func openApp(t *testing.T, dir string, rich sdk.AccAddress) (*baseapp.BaseApp, client.TxConfig) {
	cdc := codectest.CodecOptions{}.NewCodec()
	cryptocodec.RegisterInterfaces(cdc.InterfaceRegistry())
	authtypes.RegisterInterfaces(cdc.InterfaceRegistry())
	banktypes.RegisterInterfaces(cdc.InterfaceRegistry())
	txs := authtx.NewTxConfig(cdc, authtx.DefaultSignModes)

	db, err := dbm.NewGoLevelDB("application", dir, nil)
	require.NoError(t, err)
	app := baseapp.NewBaseApp("latestsdk", log.NewNopLogger(), db, txs.TxDecoder(), baseapp.SetChainID(chainID))
	app.SetInterfaceRegistry(cdc.InterfaceRegistry())
	app.SetTxEncoder(txs.TxEncoder())
	keys := storetypes.NewKVStoreKeys("consensus", "acc", "bank")
	app.MountKVStores(keys)

	authority := authtypes.NewModuleAddress("gov").String()
	consensus := consensuskeeper.NewKeeper(cdc, runtime.NewKVStoreService(keys["consensus"]), authority, runtime.EventService{})
	accounts := authkeeper.NewAccountKeeper(cdc, runtime.NewKVStoreService(keys["acc"]), authtypes.ProtoBaseAccount,
		map[string][]string{authtypes.FeeCollectorName: nil}, address.NewBech32Codec(sdk.Bech32MainPrefix), sdk.Bech32MainPrefix, authority)
	bank := bankkeeper.NewBaseKeeper(cdc, runtime.NewKVStoreService(keys["bank"]), accounts, nil, authority, app.Logger())
	app.SetParamStore(consensus.ParamsStore)
	banktypes.RegisterMsgServer(app.MsgServiceRouter(), bankkeeper.NewMsgServerImpl(bank))
	banktypes.RegisterQueryServer(app.GRPCQueryRouter(), bank)

	checks, err := ante.NewAnteHandler(ante.HandlerOptions{AccountKeeper: accounts, BankKeeper: bank, SignModeHandler: txs.SignModeHandler()})
	require.NoError(t, err)
	app.SetAnteHandler(checks)
	app.SetInitChainer(func(ctx sdk.Context, request *abcitypes.RequestInitChain) (*abcitypes.ResponseInitChain, error) {
		funded := authtypes.GenesisAccounts{authtypes.NewBaseAccount(rich, nil, accountNumber, 0)}
		accounts.InitGenesis(ctx, *authtypes.NewGenesisState(authtypes.DefaultParams(), funded))
		bank.InitGenesis(ctx, &banktypes.GenesisState{
			Params:   banktypes.DefaultParams(),
			Balances: []banktypes.Balance{{Address: rich.String(), Coins: coins(genesisCoins)}},
		})
		return &abcitypes.ResponseInitChain{Validators: request.Validators}, nil
	})
	require.NoError(t, app.LoadLatestVersion())
	return app, txs
}
