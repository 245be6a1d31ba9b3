package chainsel

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// durably makes a move: first in the store, then, in one transaction, for everybody.
func (t *selector[S]) durably(ctx context.Context, m *move[S]) error {
	sel, passed, err := t.next(m)
	if err != nil {
		return err
	}
	if err := t.keepRolledBack(ctx, m); err != nil {
		return err
	}
	if err := t.persist(ctx, m, sel); err != nil {
		return err
	}
	if n := len(m.path); n > 0 && !m.path[n-1].came.IsZero() {
		m.took = env.Now(ctx).Sub(m.path[n-1].came)
	}
	t.advance(m, sel, passed)
	err = stm.Do(ctx, func(tx *stm.Tx) error {
		t.publish(tx)
		return nil
	})
	t.due = nil
	if err != nil {
		return err
	}
	return t.trim(ctx)
}

// next is the selection after a move.
func (t *selector[S]) next(m *move[S]) (sel *selection[S], passed []chain.Hash, err error) {
	headers, states := make([]*chain.Header, len(m.path)), make([]S, len(m.path))
	for i, h := range m.path {
		headers[i], states[i] = h.block.Header, h.state
	}
	if sel, passed, err = t.sel.grown(m.at, headers, states, t.c.cfg.K); err == nil && len(m.path) > 0 {
		sel.newest, err = t.c.whole(m.path[len(m.path)-1].block)
		t.c.cfg.forgetOldStates(sel)
	}
	return sel, passed, err
}

// keepRolledBack copies the blocks that a move takes off the selection from the disk to the volatile part, the oldest first and as many as it
// has room for: their chain may become the best again. Until the end of the move it may hold them beyond its limits. They are shown before
// they leave the disk, so that who reads a range of them does not lose them.
func (t *selector[S]) keepRolledBack(ctx context.Context, m *move[S]) error {
	if m.at == t.sel.Fragment.Len()-1 {
		return nil
	}
	bytes, full := 0, false
	for i := m.at + 1; i < t.sel.Fragment.Len(); i++ {
		header := t.sel.Fragment.At(i)
		bytes += len(header.Bytes()) + int(header.Fields().BodySize)
		if full = full || i-m.at > t.c.cfg.VolatileMax || bytes > t.c.cfg.VolatileBytesMax; full {
			t.lose(header.Hash())
			continue
		}
		b, err := t.c.disk.Block(header)
		if err != nil {
			return err
		}
		h := t.vol.add(b, true)
		h.undone = true
		if i+1 >= t.sel.unknown {
			t.vol.accept(h, t.sel.states[i+1])
		}
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		t.c.volatile.Set(tx, t.vol.shown.Trie())
		return nil
	})
}

// lose gives up a block that leaves the selection, and the forks that start at it.
func (t *selector[S]) lose(hash chain.Hash) {
	t.fate[hash] = Result{Verdict: Full}
	t.stat.Evicted++
	for _, k := range slices.Clone(t.vol.kids[hash]) {
		t.vol.removeTree(k, t.evicted)
	}
}

// persist writes a move in one batch and waits until it is as durable as configured.
func (t *selector[S]) persist(ctx context.Context, m *move[S], sel *selection[S]) error {
	blocks := make([]chain.Block, len(m.path))
	for i, h := range m.path {
		blocks[i] = h.block
	}
	stored, anchor := t.c.stored(t.c.base.Load(ctx)), sel.Fragment.Anchor().BlockNo
	batch := stored.Move(t.sel.tipAt(m.at).BlockNo, t.sel.Tip().BlockNo, blocks, anchor)
	for _, b := range blocks {
		if isStaged(b) { // readers then fall back on the staged body
			batch.Delete(stored.Key('b', b.Header.BlockNo()))
		}
	}
	if len(blocks) == 0 { // Move takes the tip from the last block
		stored.End(batch, disk.Ends{Base: stored.Base, Anchor: anchor, Tip: sel.Tip()})
	}
	if err := applied(ctx, t.c.cfg.Store, batch, t.c.cfg.Durability); err != nil {
		return fmt.Errorf("chainsel: storing the chain to %v: %w", sel.Tip(), err)
	}
	return nil
}

// advance is the move in the task's own state.
func (t *selector[S]) advance(m *move[S], sel *selection[S], passed []chain.Hash) {
	depth := t.sel.Fragment.Len() - 1 - m.at
	t.last = Switch{From: t.sel.Tip(), To: sel.Tip(), At: t.sel.tipAt(m.at).Point, Depth: depth, Added: len(m.path)}
	oldAnchor := t.sel.Fragment.Anchor().BlockNo
	t.sel = sel
	t.stat.Moves++
	t.stat.Selected += uint64(len(m.path))
	e := Event{Verdict: Extended, Block: sel.Tip(), Tip: sel.Tip(), Move: t.last, Adoption: m.took}
	if depth > 0 {
		e.Verdict, e.Why = Switched, cmp.Or(m.why, t.c.cfg.why(t.last.To, t.last.From))
		t.switches = t.switches.with([]Event{e}, t.c.cfg.LogMax)
		t.stat.Rollbacks++
		t.stat.Deepest = max(t.stat.Deepest, depth)
	}
	t.events = append(t.events, e)
	t.due = t.c.keeper.due(sel)
	for _, h := range m.path {
		t.vol.remove(h)
		// A long move takes its oldest blocks past the anchor, where result would not find them.
		if h.tip().BlockNo < sel.Fragment.Anchor().BlockNo {
			t.fate[h.hash()] = Result{Verdict: e.Verdict}
		}
	}
	for _, hash := range passed {
		for _, k := range slices.Clone(t.vol.kids[hash]) {
			t.vol.removeTree(k, t.passed)
		}
	}
	for n := oldAnchor + 1; n <= sel.Fragment.Anchor().BlockNo; n++ {
		t.vol.removeOrphans(n, t.passed)
	}
	t.vol.evict(t.evicted)
}
