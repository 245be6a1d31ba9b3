package compare

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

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

// Result is one run, over all seeds. A figure that was not measured is nil. Report.Notes defines the figures.
type Result struct {
	Protocol      string  `json:"consensus"`
	Nodes         int     `json:"nodes"`
	Network       string  `json:"network"`
	Status        Status  `json:"status"`
	Reason        string  `json:"reason,omitempty"`
	Confirmations int     `json:"confirmations,omitempty"` // if they stand for finality
	FaultModel    string  `json:"fault_model"`
	BlockTxs      int     `json:"block_txs"`
	LastSeed      *uint64 `json:"last_seed,omitempty"` // of a run that has ended early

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
	CPU        *float64 `json:"cpu_us_per_tx"`
	Filled     *float64 `json:"txs_per_block"`

	BySeed map[string][]float64 `json:"by_seed"` // by the figures' keys
}

// figure is one column of the table, and one plot.
type figure struct {
	key, column, title string
	field              **float64
	seeds              []float64
}

const (
	latencyColumn    = 0
	throughputColumn = 2
	latencyMaxKey    = "latency_max_ms"
)

func (r *Result) figures() []figure {
	of := func(field **float64, key, column, title string) figure {
		return figure{key, column, title, field, r.BySeed[key]}
	}
	return []figure{
		of(&r.Latency, "latency_median_ms", "latency ms", "Median latency, ms"),
		of(&r.LatencyMax, latencyMaxKey, "max ms", "Highest latency, ms"),
		of(&r.Throughput, "txs_per_second", "tx/s", "Throughput, transactions per second"),
		of(&r.Messages, "messages_per_tx", "msgs/tx", "Messages per transaction"),
		of(&r.Bytes, "bytes_per_tx", "bytes/tx", "Bytes per transaction"),
		of(&r.Signed, "signatures_made_per_tx", "signed/tx", "Signatures made per transaction"),
		of(&r.Verified, "signatures_checked_per_tx", "checked/tx", "Signatures checked per transaction"),
		of(&r.Syncs, "disk_syncs_per_tx", "syncs/tx", "Disk syncs per transaction"),
		of(&r.Partition, "partition_recovery_ms", "partition ms", "Recovery from a partition, ms"),
		of(&r.Crash, "crash_recovery_ms", "crash ms", "Recovery from a crash, ms"),
		of(&r.CPU, "cpu_us_per_tx", "cpu µs/tx", "CPU time per transaction, µs"),
		of(&r.Filled, "txs_per_block", "tx/block", "Transactions per block at saturation"),
	}
}

func (f figure) String() string {
	if *f.field == nil {
		return "-"
	}
	return number(**f.field)
}

// spread returns the range over the seeds, if there are several.
func (f figure) spread() string {
	if len(f.seeds) < 2 {
		return ""
	}
	return number(slices.Min(f.seeds)) + "-" + number(slices.Max(f.seeds))
}

func number(v float64) string {
	if v >= 100 {
		return strconv.FormatFloat(v, 'f', 0, 64)
	}
	return strconv.FormatFloat(v, 'g', 3, 64)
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
	text := fmt.Sprintf("%s: %.300s", r.Status, api.Printable(line))
	if r.LastSeed != nil {
		text += fmt.Sprintf(" (seed %d)", *r.LastSeed)
	}
	return text
}

func (o Options) notes() []string {
	notes := []string{
		"All figures are simulated. They compare protocols under equal limits, and do not predict a machine's capacity.",
		fmt.Sprintf("A figure is the median over the seeds (--seeds %d), beside their range. A protocol wins only within its fault model, "+
			"and only if its 95%% confidence interval, of at least ±%v%%, overlaps no other.", o.Seeds, 100*noiseMin),
		fmt.Sprintf("Latency: until a node has a transaction final; %d single transactions per seed, without other load. Every node is given every transaction.", o.Samples),
		fmt.Sprintf("Throughput: the rate at saturation, in the middle of a backlog of %d blocks. Every protocol has room for %d transactions in a block, "+
			"or one per validator if that is more; a DAG's validators share it. Raise --block-txs to reach the limit of the CPU.", o.Blocks, o.BlockTxs),
		fmt.Sprintf("CPU: a node has one core, which takes %v to sign, %v to check a vote, a header or a block's transaction, and %v to hash "+
			"1 KiB of a block or of what it receives. Other work, such as VRFs and threshold signatures, is free.", o.Costs.Sign, o.Costs.Verify, o.Costs.Hash),
		"Costs: sums over all nodes for that backlog, mempool included. Signatures are those of consensus messages and headers.",
		fmt.Sprintf("Recovery: until a new transaction is final everywhere, after a split in halves for %v timeouts, "+
			"and after the leader (if none is known, the first node) loses power.", partitionTimeouts),
		fmt.Sprintf("A protocol with a star has no votes: %d confirmations stand for finality. A dash was not measured, or does not apply.", o.Confirmations),
		fmt.Sprintf("Up to %d nodes are fully connected; more have %d peers each. A disk sync takes %v. The first seed is %d.", meshMax, 2*sparseDials, diskSync, o.Seed),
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

// WriteJSON writes the report as one object.
func (r Report) WriteJSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(r)
}
