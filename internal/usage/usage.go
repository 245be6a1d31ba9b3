package usage

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/internal/testnet/display"
	"github.com/synodkit/synod/internal/textfile"
)

// Execute is root.ExecuteContextC. Call it once, after all else is set on root.
func Execute(ctx context.Context, root *cobra.Command) (*cobra.Command, error) {
	fitHelp(root)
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
