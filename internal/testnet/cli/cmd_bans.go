package cli

import (
	"cmp"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/p2p/peers"
)

// banList is what bans prints.
type banList []peers.Ban

func (l banList) String() string {
	var lines []string
	for _, b := range l {
		lines = append(lines, api.Printable(b.Target)+" until "+b.Until.Format(time.RFC3339))
	}
	return cmp.Or(strings.Join(lines, "\n"), "no bans")
}

func (p *program) newBans() *cobra.Command {
	var base, target string
	var asJSON bool
	cmd := &cobra.Command{Use: "bans", Short: "List a running node's banned peers and IP prefixes, or lift a ban", Args: noArguments}
	nodeFlag(cmd, &base)
	jsonFlag(cmd, &asJSON)
	cmd.Flags().StringVar(&target, "lift", "", "first lift the ban of this peer ID or prefix")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return withNode(base, func(n *api.Client) error {
			ask, path := api.Get[banList], "/peers/bans"
			if cmd.Flags().Changed("lift") {
				ask = api.Delete[banList]
				path += "/" + url.PathEscape(target)
			}
			bans, err := ask(cmd.Context(), n, path)
			if err != nil {
				return err
			}
			return show(p.stdout, bans, asJSON)
		})
	}
	return cmd
}
