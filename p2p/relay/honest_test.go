package relay_test

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
)

const (
	recoveryTime = 5 * time.Second  // after a fault, before the next may begin
	joinTime     = 15 * time.Second // after which a leader that has joined the others must use its slots
	catchUpTime  = 25 * time.Second // after a start or a partition, before a node may no longer lag
	lookEvery    = 500 * time.Millisecond
)

// TestHonestNetworks runs networks in which nobody misbehaves. A seed draws K, the slot, the weights, the
// links, the dial lists, each node's retention, bandwidth and limits, and the faults. No fault lasts long enough
// to excuse a fork, so no network may fork, no node may blame a peer, refuse a chain or lag, and nearly
// every slot must have its block.
func TestHonestNetworks(t *testing.T) {
	for seed := range long.Seeds(12, 500) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			w := &honestWorld{plan: drawPlan(r), rand: r, objections: map[string]string{}, parents: map[chain.Tip]chain.Tip{}}
			w.drawLimits(rand.New(rand.NewPCG(seed, 1)))
			report := sim.Run(seed, func(ctx context.Context) error { return registry.Run(ctx, w.run) }, sim.StepsMax(50_000_000))
			if report.Err != nil || len(w.objections) > 0 {
				t.Errorf("%v\n%v\n%s\nerror: %.1500v", w.objections, &w.plan, strings.Join(w.history, "; "), report.Err)
			}
		})
	}
}

// honestWorld is one run of a plan. Its tasks share plain memory, since the simulator runs one at a time.
type honestWorld struct {
	plan
	rand  *rand.Rand // apart from the simulator's, so that a seed keeps its events when the relay changes
	ctx   context.Context
	scope *registry.Scope
	net   *simnet.Net
	began time.Time

	calmFrom   time.Time               // from then on, no node may lag
	due        float64                 // the weight of the blocks that leaders had to make
	finals     []chain.Tip             // that any node has had
	parents    map[chain.Tip]chain.Tip // of all blocks, since nodes prune theirs
	history    []string
	objections map[string]string // the first of each kind
}

func (w *honestWorld) run(ctx context.Context, s *registry.Scope) error {
	defer s.Stop()
	w.ctx, w.scope, w.net, w.began = ctx, s, simnet.New(w.links()), env.Now(ctx)
	w.launch()
	for range w.rand.IntN(2) {
		w.disturb()
		w.watch(recoveryTime + within(w.rand, 15*time.Second))
	}
	w.disturb()
	w.watch(max(catchUpTime, time.Duration(w.k)*w.slot) + 3*time.Second) // a wait for a dead peer would begin K blocks later
	w.judge()
	return nil
}

func (w *honestWorld) log(format string, args ...any) {
	w.history = append(w.history, fmt.Sprintf("%.1fs ", env.Since(w.ctx, w.began).Seconds())+fmt.Sprintf(format, args...))
}

func (w *honestWorld) object(kind, format string, args ...any) {
	w.objections[kind] = cmp.Or(w.objections[kind], fmt.Sprintf(format, args...))
}

// watch lets time pass, looks for nodes that lag, and adds up the blocks that are due.
func (w *honestWorld) watch(d time.Duration) {
	for ; d > 0; d -= lookEvery {
		step := min(d, lookEvery)
		must(0, env.Sleep(w.ctx, step))
		now := env.Now(w.ctx)
		for i, group := range w.groups() {
			if now.After(w.calmFrom) {
				w.checkLag(group, step)
			}
			for _, h := range group {
				if i > 0 || h.joined.IsZero() {
					h.joined = now
				}
				if now.Sub(h.joined) > joinTime {
					w.due += float64(h.weight) * step.Seconds() / w.slot.Seconds() / float64(w.leaders)
				}
			}
		}
	}
}

// checkLag objects to a node that is over two seconds and two blocks behind its group at more than one look.
func (w *honestWorld) checkLag(group []*host, step time.Duration) {
	top := w.selection(w.heaviest(group)).Tip().BlockNo
	for _, h := range group {
		height := w.selection(h).Tip().BlockNo
		if top > height+2+chain.BlockNo(2*time.Second/w.slot) {
			h.lagged += step
		}
		if h.lagged > lookEvery {
			w.object("lag", "%s is at block %d of %d after %v", h.id, height, top, env.Since(w.ctx, w.began))
		}
	}
}

func (w *honestWorld) heaviest(group []*host) *host {
	return slices.MaxFunc(group, func(a, b *host) int { return cmp.Compare(weightOf(w.selection(a)), weightOf(w.selection(b))) })
}

// judge checks that the best chain has every block that was ever final, and nearly all the weight that was due.
func (w *honestWorld) judge() {
	running := slices.Concat(w.groups()...)
	for _, h := range running {
		w.finals = append(w.finals, w.selection(h).Anchor())
	}
	best := w.heaviest(running)
	onBestChain := map[chain.Tip]bool{}
	for tip := w.selection(best).Tip(); tip.BlockNo > 0; tip = w.parents[tip] {
		onBestChain[tip] = true
	}
	for _, final := range w.finals {
		if final.BlockNo > 0 && !onBestChain[final] {
			w.object("fork", "a node has made a block %d final that %s lacks", final.BlockNo, best.id)
		}
	}
	if weight := weightOf(w.selection(best)); float64(weight) < 0.95*w.due-float64(3*w.spread*lightest) {
		w.object("rate", "the chain weighs %d, and %.0f was due", weight, w.due)
	}
}
