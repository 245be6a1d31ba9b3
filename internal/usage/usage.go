package usage

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/synodkit/synod/internal/testnet/display"
	"github.com/synodkit/synod/internal/textfile"
)

// Execute is root.ExecuteContextC. Call it once, after all else is set on root.
func Execute(ctx context.Context, root *cobra.Command) (*cobra.Command, error) {
	fitHelp(root)
	shortenSwitches(root)
	root.SetFlagErrorFunc(explainFlag)
	cmd, err := root.ExecuteContextC(ctx)
	stderr := root.ErrOrStderr()
	if !display.ForPeople(stderr) {
		return cmd, textfile.Explain(err)
	}
	switch typo := unknownCommand(cmd); {
	case typo == nil:
	case err == nil: // cobra has shown the help of the command above, and the exit status stays 0
		fmt.Fprint(stderr, display.Message(stderr, root.Name()+": warning: "+typo.Error()))
	default: // err may be about a flag, which only the intended command has
		err = typo
	}
	return cmd, textfile.Explain(err)
}

func fitHelp(root *cobra.Command) {
	write := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		out := root.OutOrStdout()
		var text strings.Builder
		root.SetOut(&text)
		write(cmd, args)
		root.SetOut(out)
		fmt.Fprint(out, display.Help(out, text.String()))
	})
}

// shortenSwitches makes the help list a switch as --json, where pflag writes --json[=true|false].
// That happens when the list is written, because cobra adds --help and some commands only as it runs.
func shortenSwitches(root *cobra.Command) {
	write := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() == "bool" {
				f.Value = struct{ pflag.Value }{f.Value} // hides the method IsBoolFlag, by which pflag decides
			}
		})
		return write(cmd)
	})
}
