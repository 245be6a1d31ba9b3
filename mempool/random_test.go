package mempool

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// run is the drawing of a history.
type run struct {
	*rapid.T
	w      *world
	m      *model
	store  *store.Memory
	ledger Ledger[*book, op]
	moved  *stm.Var[chain.Tip] // of the pool
	held   *stm.Var[bool]      // the pool can read no block
	ops    []op
}

func (r *run) draw(n int, what string) int { return rapid.IntRange(0, n).Draw(r.T, what) }

func (r *run) op() op {
	if len(r.ops) > 0 && r.draw(3, "again") == 0 {
		return r.ops[r.draw(len(r.ops)-1, "which")]
	}
	s := r.w.now.Load(context.Background()).state
	if r.draw(3, "on pool") > 0 {
		s, _ = r.m.valid(r.m.pending, func(*known) {})
	}
	account := string(rune('a' + r.draw(2, "account")))
	nonce, _ := s.of(account)
	o := op{Account: account, Nonce: nonce, Price: 1 + r.draw(9, "price"), Bad: r.draw(15, "bad") == 0}
	if r.draw(7, "skip") == 0 {
		o.Nonce++
	}
	if r.draw(7, "dear") == 0 {
		o.Price *= 60
	}
	r.ops = append(r.ops, o)
	return o
}

// chain draws a move of the selection: blocks after the tip or up to k before it, with what was ever seen and is valid there.
func (r *run) chain(ctx context.Context) (hide bool, err error) {
	path := query(ctx, func(tx *stm.Tx) []chain.Block { return r.w.path(tx, r.w.now.Get(tx).fragment.Tip()) })
	back := 0
	if r.draw(2, "fork") == 0 {
		back = min(r.draw(r.m.k, "back"), len(path))
	}
	tip := genesis
	if n := len(path) - back; n > 0 {
		tip = path[n-1].Header.Tip()
	}
	longer := r.draw(1, "longer")
	if r.draw(5, "far") == 5 {
		longer += r.m.k
	}
	for range max(1, back+longer) {
		s := r.w.states.Load(ctx)[tip.Point.Hash]
		var raws [][]byte
		for _, o := range rapid.Permutation(r.ops).Draw(r.T, "ops") {
			if next, err := (bank{}).Check(s, o); err == nil && !o.Bad && r.draw(1, "take") == 0 {
				s, raws = next, append(raws, o.raw())
			}
		}
		if tip, err = r.w.after(ctx, tip, 1+r.draw(1, "slot"), raws...); err != nil {
			return false, err
		}
	}
	hide = r.draw(3, "hide") == 0
	return hide, r.w.choose(ctx, tip, hide)
}

// status checks what is said about transactions that are on the chain, or nowhere.
func (r *run) status(tx *stm.Tx, p *testPool) error {
	for _, o := range r.ops {
		st, has := p.Status(tx, o.id()), p.Has(tx, o.id())
		at, on := r.m.included(o.id())
		if on && st.Stage == Refused || errors.Is(st.Err, ErrUnsure) != r.m.unsure[o.id()] {
			return fmt.Errorf("%+v, on the chain %v, in doubt %v: %+v", o, on, r.m.unsure[o.id()], st)
		}
		if on && at.BlockNo > r.m.horizon {
			if want := (Status{Stage: Included, At: at}); st != want || !has {
				return fmt.Errorf("%+v is on the chain at %v: %+v", o, at, st)
			}
		} else if r.m.find(o.id()) == nil && (has || st.Stage == Pending || st.Stage == Included) {
			return fmt.Errorf("%+v is nowhere: %+v", o, st)
		}
	}
	return nil
}

// step does one thing to pool and model.
func (r *run) step(ctx context.Context, p *testPool) error {
	switch r.draw(3, "step") {
	case 0:
		r.held.Store(ctx, true)
		hide, err := r.chain(ctx)
		if err != nil {
			return err
		}
		now := query(ctx, r.w.now.Get)
		path := query(ctx, func(tx *stm.Tx) []chain.Block { return r.w.path(tx, now.fragment.Tip()) })
		if got, want := ids(query(ctx, p.Snapshot)), r.m.preview(path, now.state); !slices.Equal(got, want) {
			return fmt.Errorf("before the pool has moved, the snapshot holds %v instead of %v", got, want)
		}
		if err := stm.Do(ctx, func(tx *stm.Tx) error { return r.w.agrees(tx, p, r.ops) }); err != nil {
			return err
		}
		r.held.Store(ctx, false)
		if _, err := settle(ctx, p); err != nil {
			return err
		}
		r.m.move(path, now.state, hide)
	case 1:
		o := r.op()
		if err, want := p.Offer(ctx, o.raw()), r.m.add(o, false); !errors.Is(err, want) || (err == nil) != (want == nil) {
			return fmt.Errorf("offer %+v: %w instead of %v", o, err, want)
		}
	default:
		o := r.op()
		_, err := p.Submit(ctx, o.raw())
		if want := r.m.add(o, true); !errors.Is(err, want) || (err == nil) != (want == nil) {
			return fmt.Errorf("submit %+v: %w instead of %v", o, err, want)
		}
	}
	return nil
}

// compare runs some steps, with a restart between each life. plant spoils the pool.
func (r *run) compare(plant func(*testPool, *syncer[any, any])) error {
	for range 3 {
		cfg := r.w.config(r.store)
		cfg.Limits = r.m.limits
		r.held = holdable(&cfg)
		if r.m.bridges {
			cfg.BlockAt = r.w.blockAt
		}
		if r.ledger != nil {
			cfg.Ledger = r.ledger
		}
		cfg.Tracer = func(ctx context.Context, e Event) {
			if e.Stage == Unknown {
				_ = stm.Do(ctx, func(tx *stm.Tx) error { r.moved.Set(tx, e.Tip); return nil })
			}
		}
		err := registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
			p, t, err := openIdle(ctx, cfg)
			if err != nil {
				return err
			}
			plant(p, t)
			if err := poolOf(p).start(ctx, s, t); err != nil {
				return err
			}
			for range 12 {
				if err := r.calm(ctx, p); err != nil {
					return err
				}
				if err := stm.Do(ctx, func(tx *stm.Tx) error { return errors.Join(r.m.same(tx, p), r.status(tx, p)) }); err != nil {
					return err
				}
				if err := r.step(ctx, p); err != nil {
					return err
				}
			}
			if err := r.calm(ctx, p); err != nil {
				return err
			}
			return r.awaitStoredTip(ctx)
		})
		if err != nil {
			return err
		}
		if err := r.w.crash(context.Background()); err != nil {
			return err
		}
		r.store = r.store.Reopen()
		r.m.restart()
	}
	return nil
}

// calm waits until the last move is finished and the journal is as long as the model's.
func (r *run) calm(ctx context.Context, p *testPool) error {
	ctx, cancel := env.WithTimeout(ctx, time.Second)
	defer cancel()
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if err := poolOf(p).failed.Get(tx); err != nil {
			return err
		}
		tx.Check(r.moved.Get(tx) == r.w.now.Get(tx).fragment.Tip() && p.Stats(tx).Local == len(r.m.locals))
		return nil
	})
}

// awaitStoredTip waits for a write that nobody else waits for. The model does not know which batches a crash loses.
func (r *run) awaitStoredTip(ctx context.Context) error {
	ctx, cancel := env.WithTimeout(ctx, time.Minute)
	defer cancel()
	for len(r.m.locals) > 0 {
		points, err := loadPoints(r.store)
		if err != nil || len(points) > 0 && points[0] == r.m.tip().Point {
			return err
		}
		if err := env.Sleep(ctx, time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// modelled are the ledgers of the model: it does not know whether all is checked again, or what a block has touched.
var modelled = map[string]Ledger[*book, op]{"whole": bank{}, "in parts": parted{}}

func newRun(t *rapid.T) *run {
	const k = 3
	l := Limits{CountMax: 6, BytesMax: 300, LocalMax: 5, HistoryMax: 1000}
	if rapid.Bool().Draw(t, "few bytes") {
		l.BytesMax = 120
	}
	m := &model{k: k, limits: l, bridges: rapid.Bool().Draw(t, "BlockAt"), unsure: map[chain.Hash]bool{}, receipts: map[chain.Hash]bool{}}
	return &run{T: t, w: newWorld(k), store: store.NewMemory(), moved: stm.NewVar(chain.Tip{}), m: m}
}

// TestModel makes random histories of submissions, offers, blocks, rollbacks and restarts: the pool is always what the model is.
func TestModel(t *testing.T) {
	for name, ledger := range modelled {
		t.Run(name, func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				r := newRun(t)
				r.ledger = ledger
				_, r.m.reads = ledger.(Describer[op])
				require.NoError(t, r.compare(func(*testPool, *syncer[any, any]) {}))
			})
		})
	}
}

// TestPlantedBugsAreCaught makes the same histories with pools that are broken.
func TestPlantedBugsAreCaught(t *testing.T) {
	for name, plant := range map[string]func(*testPool, *syncer[any, any]){
		"what returns is lost": func(_ *testPool, t *syncer[any, any]) {
			t.arrange = func(q *pass[any, any], m *move[any, any], base *content[any, any]) {
				m.returned = nil
				t.inOrder(q, m, base)
			}
		},
		"what returns stands behind": func(_ *testPool, t *syncer[any, any]) {
			t.arrange = func(q *pass[any, any], m *move[any, any], base *content[any, any]) {
				back := m.returned
				m.returned = nil
				t.inOrder(q, m, base)
				for _, it := range back {
					q.revive(slot[any]{item: it})
				}
			}
		},
		"what is aside is not tried again": func(_ *testPool, t *syncer[any, any]) {
			t.arrange = func(q *pass[any, any], m *move[any, any], base *content[any, any]) {
				was := t.kept
				t.kept = newShelf[any]()
				t.inOrder(q, m, base)
				t.kept = was
			}
		},
		"a limit in count is ignored": func(p *testPool, _ *syncer[any, any]) { poolOf(p).cfg.Limits.CountMax++ },
		"a limit in bytes is ignored": func(p *testPool, _ *syncer[any, any]) { poolOf(p).cfg.Limits.BytesMax += 30 },
		"a limit of the journal is ignored": func(p *testPool, _ *syncer[any, any]) {
			poolOf(p).journal.limits.LocalMax++
		},
		"no receipt is found":                 func(p *testPool, _ *syncer[any, any]) { poolOf(p).journal.receipts.store = store.NewMemory() },
		"entries leave the journal too early": func(p *testPool, _ *syncer[any, any]) { poolOf(p).cfg.K-- },
		"a block that hides what it touches":  func(_ *testPool, t *syncer[any, any]) { t.parted = extensionsOf(eraseLedger(hiding{})).parted },
		"parts that are not taken over":       func(_ *testPool, t *syncer[any, any]) { t.parted = extensionsOf(eraseLedger(stubborn{})).parted },
	} {
		t.Run(name, func(t *testing.T) {
			caught := false
			for seed := range long.N(500, 5000) {
				rapid.Custom(func(t *rapid.T) int {
					r := newRun(t)
					r.ledger, r.m.reads = parted{}, true
					caught = r.compare(plant) != nil
					return 0
				}).Example(seed)
				if caught {
					return
				}
			}
			t.Error("not caught")
		})
	}
}
