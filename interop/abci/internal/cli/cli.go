// Package cli implements the command synod-abci.
package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/logqueue"
	"github.com/synodkit/synod/internal/orderly"
	"github.com/synodkit/synod/internal/usage"
	"github.com/synodkit/synod/interop/abci"
)

// Main runs the command in os.Args and exits. SIGINT, SIGTERM, SIGHUP and a closed output end the command in order.
func Main(protocols catalog.Catalog) {
	root := &cobra.Command{Use: "synod-abci", Short: "Run an ABCI 2 application on Synod", SilenceUsage: true, SilenceErrors: true}
	root.CompletionOptions.DisableDefaultCmd = true
	root.AddCommand(initCommand(protocols), startCommand(protocols), upCommand(protocols), rollbackCommand(), idCommand())
	execute := func(ctx context.Context, stdout, stderr io.Writer) error {
		root.SetOut(stdout)
		root.SetErr(stderr)
		_, err := usage.Execute(ctx, root)
		return err
	}
	orderly.Main(orderly.Command{Run: execute, Report: reportError})
}

func reportError(err error) (status int) {
	if err == nil {
		return 0
	}
	fmt.Fprintln(logqueue.Via(os.Stderr), "synod-abci:", err)
	return 1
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
