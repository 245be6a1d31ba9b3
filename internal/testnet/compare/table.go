package compare

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/synodkit/synod/catalog"
)

// faultModels returns the groups of a report. Only the protocols of one group are ranked together.
func faultModels() []string {
	return []string{"Byzantine faults, final by votes", "Byzantine faults, longest chain", "Crash faults, final by votes", "Crash faults, longest chain"}
}

func faultModelOf(e catalog.Entry) string {
	i := 0
	if !e.Traits.Byzantine {
		i += 2
	}
	if byDepth(e) {
		i++
	}
	return faultModels()[i]
}

// byDepth reports whether a protocol is a longest chain, which no votes make final.
func byDepth(e catalog.Entry) bool { return e.Traits.Forks && e.Traits.Quorum == nil }

func (r Result) group() int { return slices.Index(faultModels(), r.FaultModel) }

// sorted orders results by fault model, and then by latency.
func sorted(results []Result) []Result {
	never := new(math.Inf(1))
	return slices.SortedStableFunc(slices.Values(results), func(a, b Result) int {
		return cmp.Or(cmp.Compare(a.group(), b.group()), cmp.Compare(*cmp.Or(a.Latency, never), *cmp.Or(b.Latency, never)))
	})
}

// grid is the results of one size and network as text.
type grid struct {
	Title    string
	Headings []string
	Groups   []group
}

// group is the part of a grid for one fault model.
type group struct {
	Title   string
	Series  int
	Ranking []string
	Rows    []row
}

type row struct {
	Protocol, Status string
	Cells            []cell
}

type cell struct{ Value, Range string }

// gridOf returns a grid with the given columns, or with all.
func gridOf(results []Result, columns ...int) grid {
	g := grid{Title: fmt.Sprintf("%d nodes, %s (simulated)", results[0].Nodes, strings.ToUpper(results[0].Network))}
	shown := func(r Result) (figures []figure) {
		for i, f := range r.figures() {
			if len(columns) == 0 || slices.Contains(columns, i) {
				figures = append(figures, f)
			}
		}
		return figures
	}
	for _, f := range shown(results[0]) {
		g.Headings = append(g.Headings, f.column)
	}
	for i, model := range faultModels() {
		members := slices.DeleteFunc(sorted(results), func(r Result) bool { return r.FaultModel != model })
		part := group{Title: model, Series: i, Ranking: ranking(members)}
		for _, r := range members {
			line := row{Protocol: r.label(), Status: r.verdict()}
			for _, f := range shown(r) {
				line.Cells = append(line.Cells, cell{f.String(), f.spread()})
			}
			part.Rows = append(part.Rows, line)
		}
		if len(members) > 0 {
			g.Groups = append(g.Groups, part)
		}
	}
	return g
}

// writeText writes a grid for a tabwriter. To fit a terminal, only the main figures have their range.
func (g grid) writeText(text *strings.Builder) {
	fmt.Fprintln(text, g.Title)
	for _, part := range g.Groups {
		fmt.Fprintf(text, "\n%s\nprotocol\t%s\tstatus\n", part.Title, strings.Join(g.Headings, "\t"))
		for _, line := range part.Rows {
			text.WriteString(line.Protocol)
			for i, c := range line.Cells {
				text.WriteString("\t" + c.Value)
				if c.Range != "" && (i == latencyColumn || i == throughputColumn) {
					fmt.Fprintf(text, " (%s)", c.Range)
				}
			}
			fmt.Fprintf(text, "\t%s\n", line.Status)
		}
		for _, line := range part.Ranking {
			fmt.Fprintln(text, line)
		}
	}
	fmt.Fprintln(text)
}

// WriteTable writes the tables of each size and network, and the notes.
func (r Report) WriteTable(w io.Writer) error {
	var text strings.Builder
	for results := range slices.Chunk(r.Results, len(r.Options.Protocols)) {
		gridOf(results).writeText(&text)
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	if _, err := fmt.Fprintln(table, text.String()+strings.Join(r.Notes, "\n")); err != nil {
		return err
	}
	return table.Flush()
}
