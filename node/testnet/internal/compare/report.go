package compare

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/synodkit/synod/internal/testnet/api"
)

// Report is the outcome of a comparison.
type Report struct {
	Simulated bool     `json:"simulated"`
	Ledger    string   `json:"ledger"`
	Options   Options  `json:"options"`
	Notes     []string `json:"notes"`
	Results   []Result `json:"results"`
}

// Status says how a run has ended.
type Status string

// The ends of a run.
const (
	OK          Status = "ok"
	Failed      Status = "failed"
	OverBudget  Status = "over budget"
	Skipped     Status = "skipped"
	Interrupted Status = "interrupted"
)

// Result is one run. A figure that was not measured is nil. Report.Notes defines the figures.
type Result struct {
	Protocol      string `json:"consensus"`
	Nodes         int    `json:"nodes"`
	Network       string `json:"network"`
	Status        Status `json:"status"`
	Reason        string `json:"reason,omitempty"`
	Confirmations int    `json:"confirmations,omitempty"` // if they stand for finality

	Latency    *float64 `json:"latency_median_ms"`
	LatencyMax *float64 `json:"latency_max_ms"`
	Throughput *float64 `json:"txs_per_second"`
	Messages   *float64 `json:"messages_per_tx"`
	Bytes      *float64 `json:"bytes_per_tx"`
	Signed     *float64 `json:"signatures_made_per_tx"`
	Verified   *float64 `json:"signatures_checked_per_tx"`
	Syncs      *float64 `json:"disk_syncs_per_tx"`
	Partition  *float64 `json:"partition_recovery_ms"`
	Crash      *float64 `json:"crash_recovery_ms"`
}

// figure is one column of the table, and one plot.
type figure struct {
	column, title string
	value         *float64
}

func (r Result) figures() []figure {
	return []figure{
		{"latency ms", "Median latency, ms", r.Latency},
		{"max ms", "Highest latency, ms", r.LatencyMax},
		{"tx/s", "Throughput, transactions per second", r.Throughput},
		{"msgs/tx", "Messages per transaction", r.Messages},
		{"bytes/tx", "Bytes per transaction", r.Bytes},
		{"signed/tx", "Signatures made per transaction", r.Signed},
		{"checked/tx", "Signatures checked per transaction", r.Verified},
		{"syncs/tx", "Disk syncs per transaction", r.Syncs},
		{"partition ms", "Recovery from a partition, ms", r.Partition},
		{"crash ms", "Recovery from a crash, ms", r.Crash},
	}
}

func (f figure) String() string {
	switch {
	case f.value == nil:
		return "-"
	case *f.value >= 100:
		return strconv.FormatFloat(*f.value, 'f', 0, 64)
	}
	return strconv.FormatFloat(*f.value, 'g', 3, 64)
}

func (r Result) name() string { return fmt.Sprintf("%s, %d nodes, %s", r.Protocol, r.Nodes, r.Network) }

func (r Result) label() string {
	if r.Confirmations > 0 {
		return r.Protocol + "*"
	}
	return r.Protocol
}

// verdict is one line. The JSON has the whole reason.
func (r Result) verdict() string {
	if r.Reason == "" {
		return string(r.Status)
	}
	line, _, _ := strings.Cut(r.Reason, "\n")
	return fmt.Sprintf("%s: %.300s", r.Status, api.Printable(line))
}

func (o Options) notes() []string {
	notes := []string{
		"All figures are simulated. Computation takes no time, so they rank protocols and do not predict a machine's capacity.",
		fmt.Sprintf("Latency: until a node has a transaction final; %d transactions, one at a time. Every node is given every transaction.", o.Samples),
		fmt.Sprintf("Throughput: a backlog of %d transactions, with room for %d in a block, until the median node has it final. "+
			"A DAG has about that room in each validator's batch. A short backlog understates protocols with slow finality.", o.Blocks*o.BlockTxs, o.BlockTxs),
		"Costs: sums over all nodes for that backlog, mempool included. Signatures are those of consensus messages and headers.",
		fmt.Sprintf("Recovery: until a new transaction is final everywhere, after a split in halves for %v timeouts, "+
			"and after the leader (if none is known, the first node) loses power.", partitionTimeouts),
		fmt.Sprintf("A protocol with a star has no votes: %d confirmations stand for finality. A dash was not measured, or does not apply.", o.Confirmations),
		fmt.Sprintf("Up to %d nodes are fully connected; more have %d peers each. A disk sync takes %v. Seed %d.", meshMax, 2*sparseDials, diskSync, o.Seed),
	}
	for _, network := range o.Networks {
		notes = append(notes, fmt.Sprintf("%s: %v.", strings.ToUpper(network), profileOf(network)))
	}
	return notes
}

// Count returns the number of runs with a status.
func (r Report) Count(s Status) (n int) {
	for _, result := range r.Results {
		if result.Status == s {
			n++
		}
	}
	return n
}

// grid is the results of one size and network as text. Its first row has the headings.
type grid struct {
	Title string
	Rows  [][]string
}

func gridOf(results []Result) grid {
	g := grid{Title: fmt.Sprintf("%d nodes, %s (simulated)", results[0].Nodes, strings.ToUpper(results[0].Network))}
	headings := []string{"protocol"}
	for _, f := range results[0].figures() {
		headings = append(headings, f.column)
	}
	g.Rows = append(g.Rows, append(headings, "status"))
	for _, r := range results {
		row := []string{r.label()}
		for _, f := range r.figures() {
			row = append(row, f.String())
		}
		g.Rows = append(g.Rows, append(row, r.verdict()))
	}
	return g
}

// WriteTable writes one table for each size and network, and the notes.
func (r Report) WriteTable(w io.Writer) error {
	var text strings.Builder
	for results := range slices.Chunk(r.Results, len(r.Options.Protocols)) {
		g := gridOf(results)
		fmt.Fprintln(&text, g.Title)
		for _, row := range g.Rows {
			fmt.Fprintln(&text, strings.Join(row, "\t"))
		}
		fmt.Fprintln(&text)
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	if _, err := fmt.Fprintln(table, text.String()+strings.Join(r.Notes, "\n")); err != nil {
		return err
	}
	return table.Flush()
}

// WriteJSON writes the report as one object.
func (r Report) WriteJSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(r)
}
