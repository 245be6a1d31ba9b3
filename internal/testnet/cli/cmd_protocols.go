package cli

import (
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/internal/testnet/display"
)

func (p *program) newProtocols() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{Use: "protocols", Short: "List the consensus protocols with their fault models and features", Args: noArguments}
	nodes := cmd.Flags().Int("nodes", 10, "number of validators of equal stake for which to count tolerated outages")
	jsonFlag(cmd, &asJSON)
	cmd.RunE = func(*cobra.Command, []string) error {
		if *nodes < 1 {
			return fmt.Errorf("--nodes %d: want 1 or more", *nodes)
		}
		var list protocolList
		for _, e := range p.app.Protocols {
			list = append(list, describeProtocol(e, *nodes))
		}
		return show(p.stdout, list, asJSON)
	}
	return cmd
}

// protocolInfo derives from a protocol's traits, so that a program's own protocols are listed too.
type protocolInfo struct {
	Name      string   `json:"name"`
	Summary   string   `json:"summary"`
	Faults    string   `json:"faults"`
	Nodes     int      `json:"nodes"`       // as asked for, or the most that the protocol allows
	MayBeDown int      `json:"may_be_down"` // of Nodes, while blocks still become final
	Finality  string   `json:"finality"`
	Features  []string `json:"features"`
}

func describeProtocol(e catalog.Entry, nodes int) protocolInfo {
	t := e.Traits
	if e.MembersMax > 0 {
		nodes = min(nodes, e.MembersMax)
	}
	info := protocolInfo{Name: e.Name, Summary: e.Summary, Faults: "crash", Nodes: nodes, MayBeDown: e.Tolerates(nodes), Finality: "immediate", Features: []string{}}
	if t.Byzantine {
		info.Faults = "Byzantine"
	}
	switch {
	case e.FinalityLags():
		info.Finality = "delayed"
	case t.Forks:
		info.Finality = "by depth"
	}
	for _, feature := range []struct {
		name string
		has  bool
	}{
		{"rotating leader", t.Rotates}, {"stable leader", !t.Rotates && (t.Log || t.TimesRequests)},
		{"pipelined", t.Speculates && !t.Forks}, {"DAG", t.Merges}, {"forks", t.Forks}, {"no sentries", t.NeedsMemberLinks},
	} {
		if feature.has {
			info.Features = append(info.Features, feature.name)
		}
	}
	return info
}

type protocolList []protocolInfo

func (l protocolList) String() string {
	var out strings.Builder
	table := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "NAME\tFAULT MODEL\tMAY BE DOWN\tFINALITY\tFEATURES")
	for _, p := range l {
		fmt.Fprintf(table, "%s\t%s\t%d of %d\t%s\t%s\n", p.Name, p.Faults, p.MayBeDown, p.Nodes, p.Finality, strings.Join(p.Features, ", "))
	}
	fmt.Fprintln(table)
	for _, p := range l {
		fmt.Fprintf(table, "%s\t%s\n", p.Name, p.Summary)
	}
	_ = table.Flush() // a Builder cannot fail
	return fmt.Sprintf("%s\n%s", &out, l.advice())
}

func (l protocolList) page() *display.Page {
	var rows [][]string
	for _, p := range l {
		rows = append(rows, []string{p.Name, p.Faults, fmt.Sprintf("%d of %d", p.MayBeDown, p.Nodes), p.Finality})
	}
	page := new(display.Page)
	page.Table([]string{"Name", "Fault model", "May be down", "Finality"}, rows)
	page.Blank()
	for _, p := range l {
		lines := []string{p.Summary}
		if len(p.Features) > 0 { // the table has no room for them in 80 columns
			lines = append(lines, "Features: "+strings.Join(p.Features, ", "))
		}
		page.List(p.Name, lines)
	}
	page.Blank()
	page.Line("%s", l.advice())
	return page
}

func (l protocolList) advice() string {
	return fmt.Sprintf("Choose one with --consensus. The default is %s.", l[0].Name)
}
