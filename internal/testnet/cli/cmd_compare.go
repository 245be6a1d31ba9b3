package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/internal/testnet/compare"
	"github.com/synodkit/synod/internal/testnet/home"
)

// compareJobs bounds the default of --jobs, because a large simulation needs much memory.
const compareJobs = 4

func (p *program) newCompare() *cobra.Command {
	o, dir, asJSON := compare.Defaults(p.app), "", false
	cmd := &cobra.Command{Use: "compare", Short: "Compare consensus protocols on a simulated network", Args: noArguments}
	f := cmd.Flags()
	f.StringSliceVar(&o.Protocols, "consensus", o.Protocols, "protocols to compare")
	f.IntSliceVar(&o.Nodes, "nodes", o.Nodes, "numbers of validators, up to 100, at which each run takes minutes")
	f.StringSliceVar(&o.Networks, "network", o.Networks, "network profiles: lan, wan, or regions, which has unequal delays and stake")
	f.StringSliceVar(&o.Faults, "faults", o.Faults, "faults to recover from, or none")
	f.Uint64Var(&o.Seed, "seed", o.Seed, "first seed of keys, delays and scheduling")
	f.IntVar(&o.Seeds, "seeds", o.Seeds, "seeds for each run; a winner is named only with 3 or more")
	f.DurationVar(&o.Costs.Sign, "sign-cost", o.Costs.Sign, "simulated CPU time to make a signature")
	f.DurationVar(&o.Costs.Verify, "verify-cost", o.Costs.Verify, "simulated CPU time to check a signature")
	f.DurationVar(&o.Costs.Hash, "hash-cost", o.Costs.Hash, "simulated CPU time to hash 1 KiB")
	f.IntVar(&o.Samples, "samples", o.Samples, "transactions whose latency is measured")
	f.IntVar(&o.Blocks, "blocks", o.Blocks, "full blocks in the backlog that measures throughput and costs")
	f.IntVar(&o.BlockTxs, "block-txs", o.BlockTxs, "transactions that fit into a block, at least one per validator")
	f.IntVar(&o.Confirmations, "confirmations", o.Confirmations, "blocks that stand for finality in a protocol without votes")
	budget := f.Duration("budget", 0, "real time for each seed of a run, or 0 for no limit (default: 30s, rising to 10m at 25 nodes)")
	f.IntVar(&o.Jobs, "jobs", min(runtime.GOMAXPROCS(0), compareJobs), "simultaneous runs")
	f.StringVar(&dir, "out", "synod-compare", "directory for compare.txt, compare.json and compare.html, which are replaced")
	jsonFlag(cmd, &asJSON)
	options := p.fieldFlags(cmd, p.app.Options)
	attachments := p.fieldFlags(cmd, p.app.AttachmentOptions())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o.Ledger, o.Attachments = options(), home.AttachmentOptions(attachments())
		if ownFlagGiven(f, "budget") {
			o.Budget = budget
		}
		return p.compare(cmd.Context(), o, dir, asJSON)
	}
	return cmd
}

func (p *program) compare(ctx context.Context, o compare.Options, dir string, asJSON bool) error {
	if err := o.Check(p.app); err != nil {
		return err
	}
	if err := prepareDirectory(dir); err != nil {
		return fmt.Errorf("--out %q: %w", dir, err)
	}
	report, err := compare.Run(ctx, p.app, o, p.stderr)
	write := report.WriteTable
	if asJSON {
		write = report.WriteJSON
	}
	if err = errors.Join(err, write(p.stdout), p.saveReport(dir, report)); err != nil {
		return err
	}
	if n := report.Count(compare.OverBudget); n > 0 {
		p.warn("%d of %d runs are over budget; --budget 0 lets them finish", n, len(report.Results))
	}
	if failed, left := report.Count(compare.Failed), report.Count(compare.Interrupted); failed+left > 0 {
		return fmt.Errorf("of %d runs, %d failed and %d were interrupted", len(report.Results), failed, left)
	}
	return nil
}

// prepareDirectory makes sure, before the runs, that their report can be written.
func prepareDirectory(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	probe, err := os.MkdirTemp(dir, ".new-*")
	if err != nil {
		return err
	}
	return os.Remove(probe)
}

// saveReport replaces an earlier report only if the new one has figures, and only once all of its
// files are written.
func (p *program) saveReport(dir string, report compare.Report) error {
	base := filepath.Join(dir, "compare")
	measured := slices.ContainsFunc(report.Results, func(r compare.Result) bool { return r.Latency != nil })
	if _, err := os.Stat(base + ".json"); err == nil && !measured {
		p.warn("nothing was measured, so the earlier report in %s stays", dir)
		return nil
	}
	staging, err := os.MkdirTemp(dir, ".new-*")
	if err != nil {
		return err
	}
	defer os.RemoveAll(staging)
	files := map[string]func(io.Writer) error{"compare.txt": report.WriteTable, "compare.json": report.WriteJSON, "compare.html": report.WriteHTML}
	for name, write := range files {
		var content bytes.Buffer
		if err := cmp.Or(write(&content), os.WriteFile(filepath.Join(staging, name), content.Bytes(), 0o644)); err != nil {
			return err
		}
	}
	for name := range files {
		if err := os.Rename(filepath.Join(staging, name), filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	fmt.Fprintf(p.stderr, "wrote %s.html, .json and .txt\n", base)
	return nil
}
