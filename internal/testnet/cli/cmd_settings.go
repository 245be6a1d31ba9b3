package cli

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/internal/testnet/api"
)

func (p *program) newSettings() *cobra.Command {
	var base string
	var asJSON bool
	cmd := &cobra.Command{Use: "settings", Short: "Show the settings in force on a running node, without secrets", Args: noArguments}
	nodeFlag(cmd, &base)
	jsonFlag(cmd, &asJSON)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return withNode(base, func(n *api.Client) error {
			settings, err := api.Get[api.Settings](cmd.Context(), n, "/settings")
			if refusal, ok := errors.AsType[*api.StatusError](err); ok && refusal.Status == http.StatusNotFound {
				return fmt.Errorf("%s shows no settings: it is a public port", n.URL())
			}
			if err != nil {
				return err
			}
			return show(p.stdout, settings, asJSON)
		})
	}
	return cmd
}
