package main

import (
	"encoding/json"

	runtimemodule "cosmossdk.io/api/cosmos/app/runtime/v1alpha1"
	authmodule "cosmossdk.io/api/cosmos/auth/module/v1"
	storetypes "cosmossdk.io/store/types"
	upgradekeeper "cosmossdk.io/x/upgrade/keeper"
	"github.com/cosmos/cosmos-sdk/client"
	"github.com/cosmos/cosmos-sdk/codec"
	"github.com/cosmos/cosmos-sdk/runtime"
	cf "github.com/cosmos/cosmos-sdk/testutil/configurator"
	"github.com/cosmos/cosmos-sdk/types/module"
	authtypes "github.com/cosmos/cosmos-sdk/x/auth/types"
	"github.com/cosmos/ibc-go/v10/modules/apps/transfer"
	transferkeeper "github.com/cosmos/ibc-go/v10/modules/apps/transfer/keeper"
	transfertypes "github.com/cosmos/ibc-go/v10/modules/apps/transfer/types"
	ibc "github.com/cosmos/ibc-go/v10/modules/core"
	porttypes "github.com/cosmos/ibc-go/v10/modules/core/05-port/types"
	ibcapi "github.com/cosmos/ibc-go/v10/modules/core/api"
	ibcexported "github.com/cosmos/ibc-go/v10/modules/core/exported"
	ibckeeper "github.com/cosmos/ibc-go/v10/modules/core/keeper"
	tendermint "github.com/cosmos/ibc-go/v10/modules/light-clients/07-tendermint"
	"github.com/spf13/cobra"
)

// scheduleIBC gives the IBC modules their turns. The configurator drops those that it has not built.
func scheduleIBC(c *runtimemodule.Module) {
	c.BeginBlockers = append(c.BeginBlockers, ibcexported.ModuleName)
	c.InitGenesis = append(c.InitGenesis, ibcexported.ModuleName, transfertypes.ModuleName)
}

// addTransferAccount lets the transfer module mint and burn vouchers.
func addTransferAccount(c *cf.Config) {
	var auth authmodule.Module
	packed := c.ModuleConfigs[authtypes.ModuleName].Config
	must(packed.UnmarshalTo(&auth))
	auth.ModuleAccountPermissions = append(auth.ModuleAccountPermissions, &authmodule.ModuleAccountPermission{
		Account: transfertypes.ModuleName, Permissions: []string{authtypes.Minter, authtypes.Burner},
	})
	must(packed.MarshalFrom(&auth))
}

// registerIBC adds IBC's core, token transfers and the light client for CometBFT. ibc-go does not
// support depinject.
func registerIBC(app *runtime.App, cdc codec.Codec, accounts transfertypes.AccountKeeper, bank transfertypes.BankKeeper, upgrades *upgradekeeper.Keeper) {
	coreKey := storetypes.NewKVStoreKey(ibcexported.StoreKey)
	transferKey := storetypes.NewKVStoreKey(transfertypes.StoreKey)
	must(app.RegisterStores(coreKey, transferKey))

	authority := authtypes.NewModuleAddress("gov").String()
	core := ibckeeper.NewKeeper(cdc, runtime.NewKVStoreService(coreKey), nil, upgrades, authority)
	transfers := transferkeeper.NewKeeper(cdc, runtime.NewKVStoreService(transferKey), nil,
		core.ChannelKeeper, core.ChannelKeeper, app.MsgServiceRouter(), accounts, bank, authority)
	core.SetRouter(porttypes.NewRouter().AddRoute(transfertypes.ModuleName, transfer.NewIBCModule(transfers)))
	core.SetRouterV2(ibcapi.NewRouter())
	lightClient := tendermint.NewLightClientModule(cdc, core.ClientKeeper.GetStoreProvider())
	core.ClientKeeper.AddRoute(tendermint.ModuleName, &lightClient)
	must(app.RegisterModules(ibc.NewAppModule(core), transfer.NewAppModule(transfers), tendermint.NewAppModule(lightClient)))

	// Otherwise the first upgrade would take these modules for new ones, and reset their state.
	upgrades.SetInitVersionMap(app.ModuleManager.GetVersionMap())
}

// ibcModule is what the commands need of an IBC module.
type ibcModule interface {
	module.AppModuleBasic
	module.HasGenesisBasics
	GetQueryCmd() *cobra.Command
	GetTxCmd() *cobra.Command
}

// addIBCCommands also makes init write a genesis with IBC.
func addIBCCommands(ctx client.Context, modules module.BasicManager, query, tx *cobra.Command) {
	tendermint.RegisterInterfaces(ctx.InterfaceRegistry)
	for _, m := range []ibcModule{ibc.AppModuleBasic{}, transfer.AppModuleBasic{}} {
		m.RegisterInterfaces(ctx.InterfaceRegistry)
		modules[m.Name()] = optionalModule{m}
		query.AddCommand(m.GetQueryCmd())
		tx.AddCommand(m.GetTxCmd())
	}
}

// optionalModule accepts a genesis that does not mention it.
type optionalModule struct{ ibcModule }

func (m optionalModule) ValidateGenesis(cdc codec.JSONCodec, txs client.TxEncodingConfig, state json.RawMessage) error {
	if state == nil {
		return nil
	}
	return m.ibcModule.ValidateGenesis(cdc, txs, state)
}
