package main

import (
	"os"

	authmodule "cosmossdk.io/api/cosmos/auth/module/v1"
	_ "cosmossdk.io/x/feegrant/module"
	"github.com/cosmos/cosmos-sdk/baseapp"
	"github.com/cosmos/cosmos-sdk/runtime"
	cf "github.com/cosmos/cosmos-sdk/testutil/configurator"
	sdk "github.com/cosmos/cosmos-sdk/types"
	"github.com/cosmos/cosmos-sdk/types/mempool"
	authtypes "github.com/cosmos/cosmos-sdk/x/auth/types"
)

// withOptions reports whether SDKAPP_OPTIONS selects what chains in production add to the SDK's defaults:
// optimistic execution, the priority mempool, an oracle, unordered transactions and fee grants. It changes
// the app hash, so all nodes and commands of a chain need the same value, from the genesis on.
func withOptions() bool { return os.Getenv("SDKAPP_OPTIONS") != "" }

// addOptionalModules enables fee grants and unordered transactions.
func addOptionalModules(c *cf.Config) {
	cf.FeegrantModule()(c)
	var auth authmodule.Module
	packed := c.ModuleConfigs[authtypes.ModuleName].Config
	must(packed.UnmarshalTo(&auth))
	auth.EnableUnorderedTransactions = true
	must(packed.MarshalFrom(&auth))
}

// addOptions enables the other options. The oracle proposes from the mempool, so it comes last.
func addOptions(app *runtime.App, validators baseapp.ValidatorStore) {
	baseapp.SetOptimisticExecution()(app.BaseApp)
	app.SetMempool(mempool.DefaultPriorityMempool())
	refillAtRecheck(app)
	addOracle(app, validators)
}

// refillAtRecheck puts transactions back into the mempool. Optimistic execution removes them even if their
// block is never decided, and they would then block their accounts.
func refillAtRecheck(app *runtime.App) {
	ante := app.AnteHandler()
	app.SetAnteHandler(func(ctx sdk.Context, tx sdk.Tx, simulate bool) (sdk.Context, error) {
		ctx, err := ante(ctx, tx, simulate)
		if err == nil && ctx.IsReCheckTx() {
			_ = app.Mempool().Remove(tx)      // or the priority mempool skips it once its priority has risen
			_ = app.Mempool().Insert(ctx, tx) // if the mempool is full, the next recheck tries again
		}
		return ctx, err
	})
}
