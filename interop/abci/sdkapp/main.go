// Command sdkapp is a plain Cosmos SDK chain. It consists of the SDK's own
// modules, server and commands and of ibc-go, and imports nothing of Synod.
// SDKAPP_OPTIONS=1 adds the options that chains set in production.
package main

import (
	"fmt"
	"os"

	"cosmossdk.io/client/v2/autocli"
	"cosmossdk.io/depinject"
	"cosmossdk.io/log"
	cmtcfg "github.com/cometbft/cometbft/config"
	"github.com/cosmos/cosmos-sdk/client"
	"github.com/cosmos/cosmos-sdk/client/config"
	"github.com/cosmos/cosmos-sdk/client/keys"
	"github.com/cosmos/cosmos-sdk/client/rpc"
	"github.com/cosmos/cosmos-sdk/client/snapshot"
	"github.com/cosmos/cosmos-sdk/codec"
	"github.com/cosmos/cosmos-sdk/server"
	svrcmd "github.com/cosmos/cosmos-sdk/server/cmd"
	"github.com/cosmos/cosmos-sdk/types/module"
	authcli "github.com/cosmos/cosmos-sdk/x/auth/client/cli"
	authtypes "github.com/cosmos/cosmos-sdk/x/auth/types"
	genutilcli "github.com/cosmos/cosmos-sdk/x/genutil/client/cli"
	"github.com/spf13/cobra"
)

const defaultHome = "sdkapp-home"

func main() {
	var (
		commands autocli.AppOptions
		modules  module.BasicManager
		ctx      client.Context
	)
	must(depinject.Inject(depinject.Configs(wiring(log.NewNopLogger(), true), depinject.Provide(ClientContext)), &commands, &modules, &ctx))
	root := &cobra.Command{Use: "sdkapp", SilenceUsage: true, SilenceErrors: true}
	root.PersistentPreRunE = func(c *cobra.Command, _ []string) error { return configure(c, ctx) }
	server.AddCommands(root, defaultHome, newApp, nil, func(*cobra.Command) {})
	query := &cobra.Command{Use: "query", Aliases: []string{"q"}, Short: "Query the chain"}
	query.AddCommand(rpc.WaitTxCmd(), rpc.ValidatorCommand(), server.QueryBlockCmd(), server.QueryBlocksCmd(),
		server.QueryBlockResultsCmd(), authcli.QueryTxCmd(), authcli.QueryTxsByEventsCmd())
	tx := &cobra.Command{Use: "tx", Short: "Send transactions"}
	tx.AddCommand(authcli.GetSignCommand(), authcli.GetSignBatchCommand(), authcli.GetEncodeCommand(), authcli.GetBroadcastCommand())
	addIBCCommands(ctx, modules, query, tx)
	root.AddCommand(genutilcli.InitCmd(modules, defaultHome), genutilcli.Commands(ctx.TxConfig, modules, defaultHome),
		keys.Commands(), server.StatusCommand(), snapshot.Cmd(newApp), query, tx)
	must(commands.EnhanceRootCommand(root))
	must(svrcmd.Execute(root, "SDKAPP", defaultHome))
}

// ClientContext provides the commands' context. depinject requires that it is exported.
func ClientContext(cdc codec.Codec, amino *codec.LegacyAmino, txs client.TxConfig) client.Context {
	return client.Context{}.WithCodec(cdc).WithInterfaceRegistry(cdc.InterfaceRegistry()).WithLegacyAmino(amino).WithTxConfig(txs).
		WithInput(os.Stdin).WithAccountRetriever(authtypes.AccountRetriever{}).WithHomeDir(defaultHome).WithViper("SDKAPP")
}

// configure reads the flags and the files of the home directory.
func configure(c *cobra.Command, ctx client.Context) error {
	c.SetOut(os.Stdout)
	ctx, err := client.ReadPersistentCommandFlags(ctx.WithCmdContext(c.Context()), c.Flags())
	if err != nil {
		return err
	}
	if ctx, err = config.ReadFromClientConfig(ctx); err != nil {
		return err
	}
	if err := client.SetCmdClientContextHandler(ctx, c); err != nil {
		return err
	}
	return server.InterceptConfigsPreRunHandler(c, "", nil, cmtcfg.DefaultConfig())
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
