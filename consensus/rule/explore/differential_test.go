package explore_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

type gadgetStates [2][3]int8

func statesOf(tx *rule.Tx, gs ...*gadget) (s gadgetStates) {
	for i, g := range gs {
		s[i] = [3]int8{int8(g.fired.Get(tx)), g.vars[0].Get(tx), g.vars[1].Get(tx)}
	}
	return s
}

// Every state that running modules of a random table reach is one that the search reaches. So is
// every state of a walk, which compares the shared view with separate ones.
func TestModulesReachOnlyCheckedStates(t *testing.T) {
	long.SkipUnlessWide(t)
	tables, compared, switched := long.N(400, 5000), 0, 0
	for seed := range uint64(tables) {
		random := rand.New(rand.NewPCG(seed, 0))
		w, lies := randomModel(random)
		reached := map[gadgetStates]bool{}
		w.Invariant = func(tx *rule.Tx, gs []*gadget) error { reached[statesOf(tx, gs...)] = true; return nil }
		r := explore.Run(w)
		if errors.Is(r.Err, explore.ErrUnfinished) || errors.Is(r.Err, explore.ErrUnsound) && w.FaultyFacts == nil {
			continue
		}
		require.NoError(t, r.Err, "table %d", seed)
		if compared++; r.SeparateViews && !w.Turns {
			switched++
		}
		w.Invariant = func(tx *rule.Tx, gs []*gadget) error {
			if s := statesOf(tx, gs...); !reached[s] {
				return fmt.Errorf("the search has missed %v", s)
			}
			return nil
		}
		require.NoError(t, sim.Run(seed, func(ctx context.Context) (err error) {
			for run := 0; run < 10 && err == nil; run++ {
				err = (&deployment{w: w, random: random}).run(ctx, lies)
			}
			return err
		}).Err, "modules of table %d", seed)
		require.NoError(t, explore.Walk(w, seed, 50).Err, "walks of table %d", seed)
	}
	t.Logf("%d of %d tables compared, %d switched to separate views", compared, tables, switched)
	require.Greater(t, compared, tables*3/4)
	require.Greater(t, switched, tables/20)
	require.Less(t, switched, compared/2)
}

// deployment runs real modules turn by turn, with the faults that a model allows.
type deployment struct {
	w       rule.World[*gadget]
	random  *rand.Rand
	modules [2]*rule.Module[*gadget]
	disks   [2]*store.Memory
	flight  [2][]rule.Message // by receiver
}

func (d *deployment) send(_ context.Context, ms []rule.Message) error {
	for _, m := range ms {
		for to := range rule.Peer(2) {
			if m.To == to || m.To == rule.All && m.From != to {
				d.flight[to] = append(d.flight[to], m)
			}
		}
	}
	return nil
}

func (d *deployment) run(ctx context.Context, lies []smallFact) (err error) {
	ctx, cancel := env.WithCancel(ctx)
	defer cancel()
	for _, f := range lies {
		err = errors.Join(err, d.send(ctx, []rule.Message{{From: f.Author, To: rule.All, Body: f}}))
	}
	d.disks = [2]*store.Memory{store.NewMemory(), store.NewMemory()}
	for _, p := range d.random.Perm(2) {
		err = errors.Join(err, d.start(ctx, p))
	}
	for step, crashes := 0, 0; step < 10 && err == nil; step++ {
		if err := d.w.Invariant(&rule.Tx{}, []*gadget{d.modules[0].State, d.modules[1].State}); err != nil {
			return err
		}
		switch p, event := d.random.IntN(2), d.random.IntN(5); {
		case event == 0 && crashes < d.w.Crashes:
			crashes++
			err = d.start(ctx, p)
		case event == 1:
			err = env.Sleep(ctx, time.Second)
		default:
			err = d.turn(ctx, p)
		}
	}
	return err
}

func (d *deployment) start(ctx context.Context, p int) (err error) {
	d.disks[p] = d.disks[p].Reopen()
	if d.modules[p], err = rule.Open(ctx, d.w.Table, rule.Wiring{Self: rule.Peer(p), Store: d.disks[p], Out: d.send}); err != nil {
		return err
	}
	ended, cancel := env.WithCancel(ctx)
	cancel()
	if err := d.modules[p].Run(ended); !errors.Is(err, context.Canceled) { // only repeats its facts
		return err
	}
	return d.turn(ctx, p)
}

// turn delivers a batch of up to three messages.
func (d *deployment) turn(ctx context.Context, p int) error {
	err := d.modules[p].Post(ctx, rule.Host, "keeps the turn from waiting")
	for range min(d.random.IntN(4), len(d.flight[p])) {
		i := d.random.IntN(len(d.flight[p]))
		err = errors.Join(err, d.modules[p].Post(ctx, d.flight[p][i].From, d.flight[p][i].Body))
		if d.w.Once {
			d.flight[p] = slices.Delete(d.flight[p], i, i+1)
		}
	}
	return errors.Join(err, d.modules[p].Turn(ctx))
}
