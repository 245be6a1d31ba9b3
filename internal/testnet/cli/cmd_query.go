package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/internal/grouping"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/display"
	"github.com/synodkit/synod/internal/testnet/up"
	"github.com/synodkit/synod/node/health"
)

const nodeDefault = "http://127.0.0.1:7700"

func nodeFlag(cmd *cobra.Command, to *string) {
	cmd.Flags().StringVar(to, "node", nodeDefault, "URL, host:port or local port of the node's HTTP interface")
}

// nodeURL accepts every form in which a command prints a node's URL.
func nodeURL(url string) string {
	var line up.Ready
	if json.Unmarshal([]byte(url), &line) == nil {
		url = line.HTTP
	}
	if _, err := strconv.ParseUint(url, 10, 64); err == nil {
		url = "127.0.0.1:" + url
	}
	if !strings.Contains(url, "://") {
		url = "http://" + url
	}
	return strings.TrimSuffix(url, "/status")
}

// withNode asks a node.
func withNode(url string, f func(*api.Client) error) error {
	c, err := api.NewClient(nodeURL(url))
	if err != nil {
		return fmt.Errorf("--node: %w", err)
	}
	defer c.Close()
	return f(c)
}

// lookup makes cmd print the answer of a route, to which its argument is appended.
func lookup[T any](p *program, cmd *cobra.Command, route string, text func(T) string) *cobra.Command {
	return lookupPage(p, cmd, route, text, nil)
}

// lookupPage is lookup for an answer that also has a form for people.
func lookupPage[T any](p *program, cmd *cobra.Command, route string, text func(T) string,
	page func(context.Context, *api.Client, T) *display.Page) *cobra.Command {
	var base string
	var asJSON bool
	nodeFlag(cmd, &base)
	jsonFlag(cmd, &asJSON)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return withNode(base, func(n *api.Client) error {
			body, err := api.Get[T](cmd.Context(), n, route+url.PathEscape(strings.Join(args, "")))
			switch {
			case err != nil:
			case asJSON:
				err = json.NewEncoder(p.stdout).Encode(body)
			case page != nil && display.ForPeople(p.stdout):
				err = page(cmd.Context(), n, body).Print(p.stdout)
			default:
				_, err = fmt.Fprintln(p.stdout, text(body))
			}
			return err
		})
	}
	return cmd
}

func statusText(s api.Status) string {
	line := fmt.Sprintf("%s height %d slot %d tip %s peers %d pending %d forged %d rollbacks %d violations %d genesis %s",
		s.Name, s.Height, s.Slot, s.Tip, s.Peers, s.Mempool.Count, s.Forged, s.Rollbacks, s.Violations, s.Genesis)
	line = api.Printable(line)
	switch c := s.Health; {
	case s.Stall != "":
		line += "\nstalled: " + api.Printable(strings.TrimSuffix(s.Stall+"; "+c.Remedy, "; "))
	case c.Kind != "" && c.Kind != health.Starting:
		line += "\n" + api.Printable(c.Error())
	}
	return line
}

func (p *program) newStatus() *cobra.Command {
	text := func(s api.Status) string {
		if s.RulesAdvice == "" {
			return statusText(s)
		}
		return statusText(s) + "\n" + api.Printable(s.RulesAdvice)
	}
	return lookupPage(p, &cobra.Command{Use: "status", Short: "Show a node's status", Args: noArguments}, "/status", text, statusPage)
}

func (p *program) newBlock() *cobra.Command {
	var dir string
	cmd := &cobra.Command{Use: "block (HEIGHT | HASH | latest)", Short: "Show one block; eight digits of its hash are enough", Args: exactlyOne("block")}
	namesFlag(cmd, p.app, &dir)
	cmd.PreRunE = func(_ *cobra.Command, args []string) (err error) { // RunE gets the same slice
		args[0], err = grouping.Remove(args[0])
		return err
	}
	return lookupPage(p, cmd, "/block/", p.blockText, func(ctx context.Context, n *api.Client, b api.Block) *display.Page {
		return newValueFormat(ctx, p.app, n, dir).blockPage(b)
	})
}

func (p *program) blockText(b api.Block) string {
	lines := []string{fmt.Sprintf("block %d slot %d %s transfers %d", b.Height, b.Slot, b.Hash, len(b.Transfers))}
	for _, e := range b.Events {
		lines = append(lines, "  event "+e.String())
	}
	for _, t := range b.Transfers {
		line := fmt.Sprintf("  %s %s", t.Hash, p.app.Line(t))
		if t.Receipt != nil {
			line += "; " + t.Receipt.String()
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

// chainOptions is what the command line of chain asks for.
type chainOptions struct {
	node  string
	home  string
	from  uint64
	limit int
	json  bool
}

func (p *program) newChain() *cobra.Command {
	var o chainOptions
	cmd := &cobra.Command{
		Use: "chain", Short: "Show blocks of a node's chain, with their transactions", Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.limit < 1 || o.limit > api.BlocksMax {
				return fmt.Errorf("--limit %d: want 1 to %d", o.limit, api.BlocksMax)
			}
			return withNode(o.node, func(n *api.Client) error { return p.showChain(cmd.Context(), n, o) })
		},
	}
	f := cmd.Flags()
	nodeFlag(cmd, &o.node)
	namesFlag(cmd, p.app, &o.home)
	f.Uint64Var(&o.from, "from", 0, "height of the first block (default: show the newest blocks)")
	f.IntVar(&o.limit, "limit", 10, "number of blocks")
	f.BoolVar(&o.json, "json", false, "print the blocks as JSON")
	return cmd
}

func (p *program) showChain(ctx context.Context, n *api.Client, o chainOptions) error {
	if o.from == 0 {
		s, err := n.Status(ctx)
		if err != nil {
			return err
		}
		o.from = max(s.Height, uint64(o.limit)) - uint64(o.limit) + 1
	}
	blocks, err := n.ChainPages(ctx, o.from, o.limit)
	if err != nil {
		return err
	}
	if len(blocks) > 0 && blocks[0].Height > o.from {
		p.warn("blocks %d to %d are pruned: the oldest on this node is %d", o.from, blocks[0].Height-1, blocks[0].Height)
	}
	if o.json {
		return json.NewEncoder(p.stdout).Encode(blocks)
	}
	if display.ForPeople(p.stdout) {
		return newValueFormat(ctx, p.app, n, o.home).chainPage(blocks).Print(p.stdout)
	}
	var out strings.Builder
	for _, b := range blocks {
		fmt.Fprintln(&out, p.blockText(b))
	}
	_, err = io.WriteString(p.stdout, out.String())
	return err
}
