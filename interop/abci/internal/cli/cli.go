// Package cli implements the command synod-abci.
package cli

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/logqueue"
	"github.com/synodkit/synod/internal/usage"
	"github.com/synodkit/synod/interop/abci"
)

// Main runs the command in os.Args until it ends or gets SIGINT or SIGTERM, and exits.
func Main(protocols catalog.Catalog) {
	root := &cobra.Command{Use: "synod-abci", Short: "Run an ABCI 2 application on Synod", SilenceUsage: true, SilenceErrors: true}
	root.CompletionOptions.DisableDefaultCmd = true
	root.AddCommand(initCommand(protocols), startCommand(protocols), upCommand(protocols), rollbackCommand(), idCommand())
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	_, err := usage.Execute(ctx, root)
	stop()
	status := 0
	if err != nil {
		fmt.Fprintln(logqueue.Via(os.Stderr), "synod-abci:", err)
		status = 1
	}
	logqueue.Flush()
	os.Exit(status)
}

func protocolNames(protocols catalog.Catalog) string {
	return strings.Join(protocols.Where(func(e catalog.Entry) bool { return abci.CheckProtocol(e.Protocol) == nil }).Names(), ", ")
}

func lookUp(protocols catalog.Catalog, name string) (host.Protocol, error) {
	entry, err := protocols.Lookup(name)
	if err != nil {
		err = catalog.ErrUnknown // its own list has unsupported ones
	} else if err = abci.CheckProtocol(entry.Protocol); err == nil {
		return entry.Protocol, nil
	}
	return nil, fmt.Errorf("--consensus %q: %w; want one of %s", name, err, protocolNames(protocols))
}

// withHome gives a command the required flag --home.
func withHome(c *cobra.Command, home *string, help string) *cobra.Command {
	c.Args = cobra.NoArgs
	c.Flags().StringVar(home, "home", "", help)
	_ = c.MarkFlagRequired("home") // it exists
	return c
}
