package main

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"

	"cosmossdk.io/log"
	"cosmossdk.io/store/metrics"
	"cosmossdk.io/store/rootmulti"
	storetypes "cosmossdk.io/store/types"
	upgradekeeper "cosmossdk.io/x/upgrade/keeper"
	upgradetypes "cosmossdk.io/x/upgrade/types"
	dbm "github.com/cosmos/cosmos-db"
	"github.com/cosmos/cosmos-sdk/client/flags"
	"github.com/cosmos/cosmos-sdk/runtime"
	servertypes "github.com/cosmos/cosmos-sdk/server/types"
	genutiltypes "github.com/cosmos/cosmos-sdk/x/genutil/types"
	transfertypes "github.com/cosmos/ibc-go/v10/modules/apps/transfer/types"
	ibcexported "github.com/cosmos/ibc-go/v10/modules/core/exported"
)

// ibcUpgrade names the upgrade that adds IBC to a chain whose genesis lacks it.
const ibcUpgrade = "add-ibc"

// hasIBC reports whether the chain runs the IBC modules. Even empty stores change the app hash, so a
// chain that began without them must not mount them before ibcUpgrade.
func hasIBC(db dbm.DB, options servertypes.AppOptions) bool {
	if os.Getenv("SDKAPP_UPGRADE") == ibcUpgrade {
		return true
	}
	if height := rootmulti.GetLatestVersion(db); height > 0 {
		last, err := rootmulti.NewStore(db, log.NewNopLogger(), metrics.NewNoOpMetrics()).GetCommitInfo(height)
		must(err)
		return slices.ContainsFunc(last.StoreInfos, func(s storetypes.StoreInfo) bool { return s.Name == ibcexported.StoreKey })
	}
	home, _ := options.Get(flags.FlagHome).(string)
	file, _ := options.Get("genesis_file").(string)
	if !filepath.IsAbs(file) {
		file = filepath.Join(home, cmp.Or(file, "config/genesis.json"))
	}
	genesis, _, err := genutiltypes.GenesisStateFromGenFile(file)
	must(err)
	return genesis[ibcexported.ModuleName] != nil
}

// addIBCStores creates the stores if the chain has stopped for ibcUpgrade.
func addIBCStores(app *runtime.App, upgrades *upgradekeeper.Keeper) {
	plan, err := upgrades.ReadUpgradeInfoFromDisk()
	must(err)
	if plan.Name == ibcUpgrade {
		added := &storetypes.StoreUpgrades{Added: []string{ibcexported.StoreKey, transfertypes.StoreKey}}
		app.SetStoreLoader(upgradetypes.UpgradeStoreLoader(plan.Height, added))
	}
}
