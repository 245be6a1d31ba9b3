package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/project"
)

const nextSteps = `Wrote the chain %[1]s, which uses %[2]s. Next:

  %[3]s
  go mod tidy
  go test ./...
  go build -o %[1]s .
  ./%[1]s up --data-dir synod-%[1]s

Its README.md goes on from there.
`

func (p *program) newNew() *cobra.Command {
	cmd := &cobra.Command{Use: "new DIR", Short: "Write a Go project with a chain of your own; it overwrites nothing", Args: exactlyOne("directory")}
	clone := cmd.Flags().String("synod", "", "build on the clone of Synod in this `directory` (default: this program's own version or clone)")
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		dir := args[0]
		source, err := project.FindSource(*clone, dir)
		if err != nil {
			return err
		}
		name, err := project.Write(dir, p.app.Starter, source)
		if err != nil {
			return err
		}
		if strings.HasPrefix(dir, "-") { // cd would take it for a flag
			dir = "./" + dir
		}
		_, err = fmt.Fprintf(p.stdout, nextSteps, name, source, folder.ShellLine("cd", dir))
		return err
	}
	return cmd
}
