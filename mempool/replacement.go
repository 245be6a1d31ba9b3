package mempool

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/stm"
)

// A pool that is full of stuck transactions makes no room by itself, and only their replacements can help.
// So a replacement may overdraw the journal, and the entry that it has replaced then ends at once.

// outbidBy returns the pending transaction that another is worth enough to replace, or nil.
func (p *pool[S, X]) outbidBy(tx *stm.Tx, it *item[X]) *item[X] {
	r := p.index.find(tx, placeID(it.traits.Place))
	if r == nil || it.traits.Value < takes(r.item.traits.Value) {
		return nil
	}
	return r.item
}

// isReplacement reports whether the transaction is worth enough to replace a pending or queued one.
func (a *admission[S, X]) isReplacement(ctx context.Context, raw []byte) bool {
	if a.p.describer == nil || a.item == nil && a.parse(raw, a.p.content.Load(ctx).tip) != nil {
		return false
	}
	return stm.Peek(ctx, func(tx *stm.Tx) bool {
		queued := a.p.rival(a.p.gaps.Get(tx), a.item)
		return a.outbids(tx) || queued != nil && a.item.traits.Value >= takes(queued.traits.Value)
	})
}

// reserveFor is reserve for a transaction that may be a replacement. Only pending and queued entries can
// stay for good, so a journal that holds twice as much as the pool and the queue is emptied by blocks.
func (j *journal[X]) reserveFor(tx *stm.Tx, bytes int, isReplacement bool) error {
	if !isReplacement {
		return j.reserve(tx, bytes)
	}
	u, l := j.usage.Get(tx), &j.limits
	countMax := 2 * (int64(l.CountMax) + int64(l.QueueMax))
	bytesMax := 2 * (int64(l.BytesMax) + int64(l.QueueBytesMax))
	if int64(u.count) >= countMax || int64(u.bytes)+int64(bytes) > bytesMax {
		return fmt.Errorf("%w: journal: %d local transactions, %d bytes; the limits for a replacement are %d and %d",
			ErrFull, u.count, u.bytes, countMax, bytesMax)
	}
	j.occupy(tx, bytes)
	return nil
}

// isOverdrawn reports whether the journal exceeds its limits.
func (j *journal[X]) isOverdrawn(tx *stm.Tx) bool {
	u := j.usage.Get(tx)
	return u.count > j.limits.LocalMax || u.bytes > j.limits.BytesMax
}

// takeReplaced returns the entries of an overdrawn journal for which it holds a replacement. A journal
// within its limits keeps them, since the replacement may become invalid.
func (t *syncer[S, X]) takeReplaced(ctx context.Context) ([]*kept[X], error) {
	if t.p.describer == nil || len(t.kept.aside) == 0 {
		return nil, nil
	}
	replaced, err := stm.Query(ctx, func(tx *stm.Tx) (out []*kept[X]) {
		if !t.p.journal.isOverdrawn(tx) {
			return nil
		}
		for _, k := range t.kept.refused() {
			if t.p.hasLocalReplacement(tx, k.local.item) {
				out = append(out, k)
			}
		}
		return out
	})
	for _, k := range replaced {
		t.kept.remove(k.local.item.id)
	}
	return replaced, err
}

// hasLocalReplacement reports whether a more valuable journal entry is pending or queued in a transaction's place.
func (p *pool[S, X]) hasLocalReplacement(tx *stm.Tx, it *item[X]) bool {
	rival := p.rival(p.gaps.Get(tx), it)
	if r := p.index.find(tx, placeID(it.traits.Place)); r != nil {
		rival = r.item
	}
	return rival != nil && rival.traits.Value > it.traits.Value && p.Journaled(tx, rival.id)
}

// findRivals notes which pending transaction each bid of a move would replace.
func (t *syncer[S, X]) findRivals(ctx context.Context, m *move[S, X]) (err error) {
	if len(m.bids) == 0 {
		return nil
	}
	m.rivals, err = stm.Query(ctx, func(tx *stm.Tx) map[*bid[X]]*item[X] {
		rivals := map[*bid[X]]*item[X]{}
		for _, b := range m.bids {
			rivals[b] = t.p.outbidBy(tx, b.item)
		}
		return rivals
	})
	return err
}

// growsLanes reports whether the lanes together may hold more if a bid wins.
func (m *move[S, X]) growsLanes(b *bid[X]) bool {
	rival := m.rivals[b]
	swaps := rival != nil && rival.lane != "" && b.size().within(rival.size())
	return b.lane != "" && !swaps
}

// hasRoomFor reports whether a local bid fits beside the other local transactions. A replacement that is no
// larger than its rival always does. A higher fee may take more bytes, so only those of the others count.
func (m *move[S, X]) hasRoomFor(b *bid[X], others, limit share) bool {
	need, rival := b.size(), m.rivals[b]
	if rival != nil && need.within(rival.size()) {
		return true
	}
	if rival != nil {
		need.bytes = 0
	}
	return others.plus(need).within(limit)
}
