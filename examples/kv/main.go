package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/internal/decimal"
	"github.com/synodkit/synod/internal/logqueue"
	"github.com/synodkit/synod/internal/orderly"
	"github.com/synodkit/synod/internal/usage"
	"github.com/synodkit/synod/service"
)

func main() {
	orderly.Main(orderly.Command{Run: execute, Report: reportError})
}

func execute(ctx context.Context, stdout, stderr io.Writer) error {
	root := newCommand()
	root.SetOut(stdout)
	root.SetErr(stderr)
	_, err := usage.Execute(ctx, root)
	return err
}

func reportError(err error) (status int) {
	if err == nil {
		return 0
	}
	fmt.Fprintln(logqueue.Via(os.Stderr), "kv:", err)
	return 1
}

// protocols returns those whose decisions are final.
func protocols() catalog.Catalog {
	return builtin.Catalog().Where(func(e catalog.Entry) bool { return e.Protocol != nil && !e.Traits.Forks })
}

func newCommand() *cobra.Command {
	var name string
	var protocol catalog.Entry
	root := &cobra.Command{
		Use: "kv", Short: "A replicated map. Without a command, it runs a tour in one process.",
		Args: cobra.NoArgs, SilenceUsage: true, SilenceErrors: true,
		PersistentPreRunE: func(*cobra.Command, []string) (err error) {
			protocol, err = protocols().Lookup(name)
			return err
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return tour(cmd.Context(), protocol, cmd.OutOrStdout()) },
	}
	root.PersistentFlags().StringVar(&name, "consensus", "raft", "the protocol: "+strings.Join(protocols().Names(), ", "))
	root.AddCommand(newServeCommand(&protocol), &cobra.Command{
		Use: "init DIR", Short: "Create a member's directory and key if needed, and print its ID", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := service.Init(args[0])
			if err == nil {
				_, err = fmt.Fprintln(cmd.OutOrStdout(), id)
			}
			return err
		},
	})
	decimal.Flags(root)
	return root
}
