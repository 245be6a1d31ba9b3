package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/dashboard"
	"github.com/synodkit/synod/internal/testnet/replica"
	"github.com/synodkit/synod/internal/testnet/up"
	"github.com/synodkit/synod/registry"
)

const attachedMax = 256

func (p *program) newDashboard() *cobra.Command {
	cmd := &cobra.Command{
		Use: "dashboard [URL...]", Short: "Serve a read-only dashboard for nodes that already run",
		Long: "Serve a read-only dashboard for nodes that already run, until Ctrl-C.\n\n" +
			"Give each node's HTTP interface as a URL, a host:port or a local port. The default is " + nodeDefault + ".",
	}
	listen := cmd.Flags().String("listen", fmt.Sprint("127.0.0.1:", up.DashboardPort), "`host:port` of the page; beyond loopback, anybody who can connect can read it")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		nodes, err := attachedNodes(args)
		if err != nil {
			return err
		}
		queueOutputs(p, p.stdout, p.stderr)
		err = registry.Run(cmd.Context(), func(_ context.Context, s *registry.Scope) error {
			return p.attach(s, nodes, *listen, !cmd.Flags().Changed("listen"))
		})
		if cmd.Context().Err() != nil { // the usual way to end
			return nil
		}
		return err
	}
	return cmd
}

// attachedNodes checks the arguments, each of which may be a list with commas.
func attachedNodes(args []string) (nodes []dashboard.Node, _ error) {
	if len(args) == 0 {
		args = []string{nodeDefault}
	}
	list := strings.Join(args, ",")
	if strings.Contains(list, "@") { // before the split, since a password may hold a comma
		return nil, errors.New("a node's URL must not hold a user or password, because the page shows it")
	}
	for text := range strings.SplitSeq(list, ",") {
		client, err := api.NewClient(nodeURL(strings.TrimSpace(text)))
		if err != nil {
			return nil, err
		}
		if n := (dashboard.Node{URL: client.URL(), State: dashboard.Running}); !slices.Contains(nodes, n) {
			nodes = append(nodes, n)
		}
	}
	if len(nodes) > attachedMax {
		return nil, fmt.Errorf("%d nodes are given, limit is %d", len(nodes), attachedMax)
	}
	return nodes, nil
}

// attach serves the page until s ends. Nodes that are down appear as such, and may come up later.
func (p *program) attach(s *registry.Scope, nodes []dashboard.Node, address string, anyPort bool) error {
	listener, err := replica.ListenHTTP(s, address, anyPort, 1)
	if err != nil {
		return fmt.Errorf("--listen %s: %w", address, err)
	}
	page, err := dashboard.Open(s, dashboard.Config{
		Network: p.app.Name, Public: !listener.Addr().(*net.TCPAddr).IP.IsLoopback(),
		Nodes: func(context.Context) ([]dashboard.Node, error) { return nodes, nil },
	})
	if err != nil {
		return err
	}
	listener.Serve(s, page)
	_, err = fmt.Fprintf(queued(p.stdout), "dashboard %s\n", listener.URL())
	return err
}
