//go:build wide

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

var lifeRange = flag.String("life.seeds", "", "the seeds of TestLife, such as 7 or 1-200 (default: a few that cover each load)")

// TestLife runs a network for hours with the real limits: K, the pool, the forks in memory and all timeouts.
// Each episode mixes a load with up to three events. The repaired network must then pass the checks of settle.
func TestLife(t *testing.T) {
	for _, seed := range lifeSeeds(t) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &world{plan: rand.New(rand.NewPCG(seed, 0))}
			report := sim.Run(seed, w.run, sim.StepsMax(20_000_000))
			t.Logf("%v in %d steps\n%s", report.Elapsed.Round(time.Second), report.Steps, strings.Join(w.history, "\n"))
			if report.Err != nil {
				t.Errorf("%.1500v", report.Err)
			}
		})
	}
}

func lifeSeeds(t *testing.T) (seeds []uint64) {
	if *lifeRange == "" {
		return []uint64{1, 4, 6, 7, 18} // guests, a full journal, quiet hours, a large fork, a clock that is set back
	}
	text := *lifeRange
	if !strings.Contains(text, "-") {
		text += "-" + text
	}
	var first, last uint64
	_, err := fmt.Sscanf(text, "%d-%d", &first, &last)
	if err != nil || first > last {
		t.Fatalf("-life.seeds is %q, want a seed or a range such as 1-200", *lifeRange)
	}
	for i := range last - first + 1 {
		seeds = append(seeds, first+i)
	}
	return seeds
}

const (
	episodes  = 3
	largeWord = 60 << 10 // 450 of them exceed the memory for forks, and 600 the journal
)

// world is one run. Its tasks share plain memory, since the simulator runs one at a time.
type world struct {
	plan     *rand.Rand // apart from the simulator's, so that a seed keeps its events when the node changes
	net      *simnet.Net
	machines []*machine // the correct ones
	names    int
	words    int
	flooded  bool // once is enough, and costs the most
	late     bool // this episode makes correct peers late
	failure  error
	history  []string
}

func pick[T any](w *world, values ...T) T { return values[w.plan.IntN(len(values))] }

func (w *world) note(format string, args ...any) {
	w.history = append(w.history, fmt.Sprintf(format, args...))
}

func (w *world) fail(err error) {
	if w.failure == nil {
		w.failure = err
	}
}

func (w *world) run(ctx context.Context) error {
	size := pick(w, 2, 2, 2, 3, 3, 3, 3, 4, 4, 4, 5, 40)
	latency := pick[time.Duration](w, 2, 20, 150) * time.Millisecond
	w.note("%d nodes, latency %v", size, latency)
	w.net = simnet.New(simnet.Config{Latency: latency, Jitter: latency, BytesPerSecond: 4 << 20, IdleTimeout: 30 * time.Second})
	for range size {
		w.join(ctx)
	}
	_ = env.Sleep(ctx, 5*time.Second)
	for i := 0; i < episodes && w.failure == nil; i++ {
		w.episode(ctx)
	}
	for _, m := range w.machines {
		_ = m.Crash(ctx)
	}
	return w.failure
}

// load is what the clients do in an episode.
type load struct {
	kind   string // "quiet", "busy", "expiring" or "flood"
	length time.Duration
	depth  int // of a fork that ends the episode early, so that none gets beyond K
}

func (w *world) pickLoad() load {
	l := load{pick(w, "quiet", "busy", "expiring", "flood"), pick[time.Duration](w, 2, 2, 12) * time.Minute, pick(w, 5, 60, 450)}
	switch {
	case len(w.machines) > 10: // more would take minutes of CPU time
		l.kind, l.length = "busy", 20*time.Second
	case l.kind == "quiet":
		l.length = pick[time.Duration](w, 10, 70, 70) * time.Minute // chainsync waits an hour for a block
	case w.flooded: // every step now costs more
		l.kind, l.length = "expiring", time.Minute
	case l.kind == "flood":
		l.length, l.depth = 20*time.Minute, 450
	}
	return l
}

func (w *world) episode(ctx context.Context) {
	l := w.pickLoad()
	w.note("%s, for %v or until a fork has %d blocks", l.kind, l.length, l.depth)
	repairs := w.disturb(ctx)
	var guests []*machine
	if l.kind == "flood" {
		w.flood(ctx, pick(w, w.machines...), pick(w, 450, 450, 600))
	} else if !w.flooded { // or each would fetch the whole flood
		guests = w.invite(ctx, pick(w, 0, 2))
	}
	end := env.Now(ctx).Add(l.length)
	for env.Now(ctx).Before(end) && w.deepestFork(ctx) < l.depth && w.failure == nil {
		if l.kind != "quiet" {
			w.keepBusy(ctx, l.kind == "expiring")
		}
		_ = env.Sleep(ctx, time.Second)
	}
	w.note("  repaired with a fork of %d blocks", w.deepestFork(ctx))
	for _, repair := range repairs {
		repair()
	}
	w.settle(ctx, guests)
}

// keepBusy gives a word to each node that has none. So all mine, and the state stays small.
func (w *world) keepBusy(ctx context.Context, expire bool) {
	for _, m := range w.machines {
		if m.node == nil {
			continue
		}
		pending := stm.Peek(ctx, m.node.pool.Snapshot)
		if pending.Len > 0 {
			continue
		}
		if expire { // it is late already, or has one or two blocks of time
			last := pending.Tip.BlockNo + chain.BlockNo(w.words%3)
			_ = m.submit(ctx, fmt.Sprint(w.newWord(0), "@", last))
		}
		_ = w.submitLasting(ctx, m, 0) // a node may refuse words during an episode
	}
}

func (w *world) flood(ctx context.Context, m *machine, count int) {
	taken := 0
	for taken < count && w.submitLasting(ctx, m, largeWord) == nil {
		taken++
	}
	w.note("  %s takes %d of %d large words", m.Name(), taken, count)
	w.flooded = taken > 0
}

func (w *world) newWord(padding int) string {
	w.words++
	return fmt.Sprint(w.words, "w", strings.Repeat("x", padding))
}

// submitLasting submits a word that every chain must get, if the node accepts it.
func (w *world) submitLasting(ctx context.Context, m *machine, padding int) error {
	if m.node == nil {
		return errors.New("the node is down")
	}
	word := w.newWord(padding)
	if err := m.submit(ctx, word); err != nil {
		return err
	}
	m.accepted = append(m.accepted, acceptedWord{chain.HashOf([]byte(word)), nameOf(word)})
	return nil
}

// nameOf returns enough of a word to tell it from all others.
func nameOf(word string) string { return word[:min(len(word), 12)] }

// deepestFork returns the most blocks that a node must roll back.
func (w *world) deepestFork(ctx context.Context) (depth int) {
	chains := stm.Peek(ctx, func(tx *stm.Tx) (chains []chain.Fragment) {
		for _, m := range w.machines {
			if m.node != nil {
				chains = append(chains, m.node.chain.Selection(tx).Fragment)
			}
		}
		return chains
	})
	for i, a := range chains {
		for _, b := range chains[:i] {
			if shared, ok := a.Intersect(b); ok {
				depth = max(depth, int(min(a.Tip().BlockNo, b.Tip().BlockNo))-int(shared.Slot)) // a slot is a height
			}
		}
	}
	return depth
}
