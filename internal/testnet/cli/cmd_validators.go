package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/internal/testnet/api"
)

func (p *program) newValidators() *cobra.Command {
	cmd := &cobra.Command{Use: "validators", Short: "Show the validators and their weights", Args: noArguments}
	return lookup(p, cmd, "/validators", func(all api.Validators) string {
		lines := []string{fmt.Sprintf("epoch %d set %v", all.Epoch, all.Hash)}
		for _, v := range all.Validators {
			lines = append(lines, api.Printable(fmt.Sprintf("%s %s weight %d", v.Name, v.Address, v.Weight)))
		}
		return strings.Join(lines, "\n")
	})
}
