package compare

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
)

// stepsMax allows for the instant at which a hundred nodes all get the backlog.
const stepsMax = 50_000_000

// Run measures each combination of checked options, smallest networks first, and writes a line to
// progress after each. If ctx ends, the remaining results are marked as interrupted.
func Run(ctx context.Context, a *app.App, o Options, progress io.Writer) (Report, error) {
	o.Nodes = slices.Sorted(slices.Values(o.Nodes))
	report := Report{Simulated: true, Ledger: a.Name, Options: o, Notes: o.notes()}
	for _, nodes := range o.Nodes {
		for _, network := range o.Networks {
			for _, protocol := range o.Protocols {
				entry := a.Protocols[slices.Index(a.Protocols.Names(), protocol)]
				report.Results = append(report.Results, Result{
					Protocol: protocol, FaultModel: faultModelOf(entry), Nodes: nodes, Network: network, BlockTxs: o.room(nodes),
					Status: Interrupted, BySeed: map[string][]float64{},
				})
			}
		}
	}
	p := &printer{w: progress, total: len(report.Results)}
	fmt.Fprintf(progress, "simulating %d runs with --seeds %d, %d at a time\n", p.total, o.Seeds, min(o.Jobs, p.total))
	if p.total > 10 && slices.Max(o.Nodes) > 10 {
		fmt.Fprintln(progress, "this can take half an hour; for a first look, use --nodes 4 --network wan")
	}
	var taken atomic.Int64
	work := func(context.Context) error {
		for i := int(taken.Add(1)); i <= p.total && ctx.Err() == nil; i = int(taken.Add(1)) {
			r, began := &report.Results[i-1], env.Now(ctx)
			r.run(ctx, a, o, p)
			p.print(1, r, fmt.Sprintf("%s (%v)", r.verdict(), env.Since(ctx, began).Round(100*time.Millisecond)))
		}
		return nil
	}
	err := registry.Run(env.WithoutCancel(ctx), func(_ context.Context, s *registry.Scope) error {
		for range o.Jobs {
			s.Go("simulate", work)
		}
		return nil
	})
	return report, err
}

// run fills in a result. A run that ends early keeps the figures of the seeds and phases that it has finished.
func (r *Result) run(ctx context.Context, a *app.App, o Options, p *printer) {
	entry, err := a.Protocol(r.Protocol, r.Nodes)
	if err != nil {
		r.Status, r.Reason = Skipped, err.Error()
		return
	}
	blank := *r
	for range o.Seeds {
		one := blank
		one.simulate(ctx, a, entry, o, p)
		r.add(&one)
		if r.Status, r.Reason = one.Status, one.Reason; r.Status != OK {
			r.LastSeed = &o.Seed
			return
		}
		o.Seed++
	}
}

// simulate fills in the figures of o.Seed.
func (r *Result) simulate(ctx context.Context, a *app.App, entry catalog.Entry, o Options, p *printer) {
	limited, budget := ctx, o.budget(r.Nodes)
	if budget > 0 {
		var cancel context.CancelFunc
		limited, cancel = env.WithTimeout(ctx, budget)
		defer cancel()
	}
	w := &world{options: o, app: a, entry: entry, profile: profileOf(r.Network), result: r, printer: p, phase: "start"}
	defer env.AfterFunc(limited, func() { w.stopped.Store(true) })()
	switch err := sim.Run(o.Seed, w.run, sim.StepsMax(stepsMax)).Err; {
	case err == nil:
		r.Status = OK
	case !errors.Is(err, errStopped):
		r.Status, r.Reason = Failed, fmt.Sprintf("%s: %v", w.phase, err)
	case ctx.Err() == nil:
		r.Status, r.Reason = OverBudget, fmt.Sprintf("--budget %v ended in the %s phase", budget, w.phase)
	}
}

// printer shows the progress of simultaneous runs.
type printer struct {
	mu          sync.Mutex
	w           io.Writer
	done, total int
}

func (p *printer) print(finished int, r *Result, text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.done += finished
	fmt.Fprintf(p.w, "[%d/%d] %s: %s\n", p.done, p.total, r.name(), text)
}
