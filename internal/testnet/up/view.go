package up

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/cluster"
	layout "github.com/synodkit/synod/internal/testnet/display"
	"github.com/synodkit/synod/internal/testnet/load"
	"github.com/synodkit/synod/node/health"
)

// view is one node at one moment: a row of the table.
type view = cluster.Node

// moment is the whole network at one moment, read in one transaction.
type moment struct {
	views  []view
	totals load.Totals
	cut    bool           // by --partition
	faults []plannedFault // that are over
	slot   chain.Slot     // by the clock
	since  time.Duration  // since up
	rss    uint64
	loaded bool

	goal   uint64 // that all must agree on; 0: none yet
	agreed bool   // all hold the same block goal
	calm   bool   // no fault is still to come

	finalGoal uint64 // that all must have finalized; 0 unless finality lags
}

// same reports whether the network looks as it did before.
func (m moment) same(before moment) bool {
	return slices.Equal(m.views, before.views) && m.totals == before.totals && m.cut == before.cut &&
		len(m.faults) == len(before.faults) && m.goal == before.goal && m.calm == before.calm
}

// disturbed reports whether a fault is in force, such as one from the dashboard.
func (m moment) disturbed() bool {
	return m.cut || slices.ContainsFunc(m.views, func(v view) bool { return v.State != cluster.Running })
}

// done reports whether nothing is waited for any more.
func (m moment) done() bool {
	return m.goal > 0 && m.agreed && m.calm && m.finalized() == m.finalGoal && len(m.unready()) == 0
}

// unready explains each running node that is not ready. A halt is ordered, so it is judged by the goal alone.
func (m moment) unready() (reasons []string) {
	for _, v := range m.views {
		if v.State == cluster.Running && !v.Ready() && (v.Health.Kind != health.Halted || v.Height < m.goal) {
			reasons = append(reasons, fmt.Sprintf("%s is not ready (%s: %s)", v.Name, v.Health.Kind, v.Health.Cause))
		}
	}
	return reasons
}

// lowest and highest are the heights of the shortest and the longest chain.
func (m moment) lowest() uint64 {
	low := m.views[0].Height
	for _, v := range m.views {
		low = min(low, v.Height)
	}
	return low
}

func (m moment) highest() uint64 {
	var high uint64
	for _, v := range m.views {
		high = max(high, v.Height)
	}
	return high
}

// terminal is standard output; size is nil where nobody looks at a screen.
type terminal struct {
	io.Writer
	size func() (width, height int, err error)

	forPeople bool
}

func terminalOf(w io.Writer) terminal {
	t := terminal{Writer: w, forPeople: layout.ForPeople(w)}
	if f, ok := w.(*os.File); ok && t.forPeople && term.IsTerminal(int(f.Fd())) {
		t.size = func() (width, height int, err error) { return term.GetSize(int(f.Fd())) }
	}
	return t
}

// shared is a writer for several tasks: each Write is whole.
type shared struct {
	mu  sync.Mutex
	out io.Writer
}

func (s *shared) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.out.Write(p)
}

// display shows moments: redrawn in place on a terminal, as lines elsewhere.
type display struct {
	out   terminal
	drawn int // lines of the table on the screen
	last  uint64
	told  int                    // of the faults
	brief bool                   // print no line per block
	shown map[string]health.Kind // the condition of each node that has been explained
	lost  map[string]bool        // the nodes whose stop from outside has been announced
}

// news returns the faults that have ended, and the conditions that have begun, since the last call.
func (d *display) news(m moment) (lines []string) {
	for _, f := range m.faults[d.told:] {
		lines = append(lines, f.words())
	}
	shown, lost := map[string]health.Kind{}, map[string]bool{}
	for _, v := range m.views {
		if lost[v.Name] = v.State == cluster.Stopped && v.Exit.FromOutside; lost[v.Name] && !d.lost[v.Name] {
			lines = append(lines, v.Name+" is down: it was stopped from outside ("+v.Exit.How+"); restart it on the dashboard")
		}
		passing := []health.Kind{"", health.Starting, health.NoPeers, health.Behind, health.Unreachable, health.AbsentValidators} // the table shows states, peers and heights
		if v.State != cluster.Running || v.Stall == "" && slices.Contains(passing, v.Health.Kind) {
			continue
		}
		if shown[v.Name] = v.Health.Kind; d.shown[v.Name] != v.Health.Kind {
			lines = append(lines, v.Name+": "+v.Health.Cause+"; "+v.Health.Remedy)
		}
	}
	d.told, d.shown, d.lost = len(m.faults), shown, lost
	return lines
}

func (d *display) show(m moment) {
	fresh := d.news(m)
	if d.out.size == nil {
		for _, f := range fresh {
			fmt.Fprintln(d.out, f)
		}
		if high := m.highest(); high != d.last && !d.brief {
			d.last = high
			fmt.Fprintln(d.out, line(m))
		}
		return
	}
	width, height, err := d.out.size()
	if err != nil || width < 20 || height < 4 {
		width, height = 80, 24
	}
	var b strings.Builder
	if d.drawn > 0 {
		fmt.Fprintf(&b, "\x1b[%dA\x1b[J", d.drawn)
	}
	for _, f := range fresh { // they stay above the table
		b.WriteString(f + "\n")
	}
	rows := table(m)
	if len(rows) > height-1 { // what scrolls away cannot be redrawn
		rows = append(rows[:height-2:height-2], fmt.Sprintf("... %d more", len(m.views)-(height-4)))
	}
	for _, row := range rows {
		if len(row) >= width {
			row = row[:width-1]
		}
		b.WriteString(row + "\n")
	}
	d.drawn = len(rows)
	io.WriteString(d.out, b.String())
}

// line is a moment as one plain line.
func line(m moment) string {
	heights, peers := make([]string, len(m.views)), make([]string, len(m.views))
	var rollbacks uint64
	tip, violations, pending := m.views[0], 0, 0
	for i, v := range m.views {
		heights[i], peers[i] = fmt.Sprint(v.Height), fmt.Sprint(v.Peers)
		rollbacks += v.Rollbacks
		violations += v.Violations
		pending = max(pending, v.Mempool.Count)
		if v.Height > tip.Height {
			tip = v
		}
	}
	text := fmt.Sprintf("%6.1fs slot %d block %d %s heights %s peers %s rollbacks %d violations %d mempool %d rss %dM",
		m.since.Seconds(), m.slot, tip.Height, short(tip.Tip), strings.Join(heights, " "), strings.Join(peers, " "), rollbacks, violations, pending, m.rss>>20)
	return strings.Join(append([]string{text}, m.notes()...), " ")
}

// notes are what is only worth a word while it is there.
func (m moment) notes() (out []string) {
	if m.loaded {
		out = append(out, fmt.Sprintf("transfers %d on chain %d", m.totals.Accepted, m.totals.OnChain))
	}
	if m.cut {
		out = append(out, "cut")
	}
	for _, v := range m.views {
		if v.State == cluster.Paused {
			out = append(out, v.Name+" paused")
		} else if v.URL == "" {
			out = append(out, v.Name+" down")
		}
	}
	return out
}

// table is a moment as rows, all ASCII.
func table(m moment) []string {
	head := []string{fmt.Sprintf("slot %d", m.slot), fmt.Sprintf("up %.0fs", m.since.Seconds())}
	rows := []string{
		strings.Join(append(append(head, m.notes()...), "Ctrl-C ends"), "  "),
		"node    height  tip         slot peers rollbacks violations mempool  port",
	}
	for _, v := range m.views {
		rows = append(rows, fmt.Sprintf("%-6s %7d  %-8s %7d %5d %9d %10d %7d  %s",
			v.Name, v.Height, short(v.Tip), v.Slot, v.Peers, v.Rollbacks, v.Violations, v.Mempool.Count, cmp.Or(v.URL[strings.LastIndex(v.URL, ":")+1:], string(v.State))))
	}
	return rows
}
