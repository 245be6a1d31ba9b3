package mempool

import (
	"cmp"
	"context"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// giveWay brings what is pending within the limits: it notes in the move what has to go, and reports whether that is anything; then it is to be arranged
// anew. The least valuable remote transactions give way, of one value the newest; those that local ones depend on only if that is not enough. Local ones stay:
// the journal's limits are no greater than the pool's.
func (t *syncer[S, X]) giveWay(ctx context.Context, q *pass[S, X], m *move[S, X], base *content[S, X]) (bool, error) {
	c := crowd{limits: &t.p.cfg.Limits, size: q.size, lanes: q.lanes.plus(q.held), was: base.lanes, bids: map[string]bool{}}
	for _, b := range m.bids {
		c.bids[b.lane] = c.bids[b.lane] || m.growsLanes(b)
	}
	if !c.over() {
		return false, nil
	}
	line, valid := rank(q.order(q.ticket))
	local, err := stm.Query(ctx, func(tx *stm.Tx) []bool {
		local := make([]bool, len(line))
		for i, w := range line {
			local[i] = t.stays(tx, m, w.item)
		}
		return local
	})
	if err != nil {
		return false, err
	}
	if m.refuseExcess(line, local, c.limits.all()) {
		return true, nil
	}
	needed, gone := needed(line, local, valid), false
	for _, spare := range []bool{true, false} {
		for i, w := range slices.Backward(line) {
			if c.over() && !local[i] && !w.traits.Reserved && needed[i] != spare && c.crowded(w.lane) {
				c.size, c.lanes = c.size.minus(w.size()), c.lanes.plus(map[string]share{w.lane: share{}.minus(w.size())})
				m.dismiss(w)
				gone = true
			}
		}
	}
	return gone, nil
}

// refuseExcess refuses the local bids for which, in their order, there would be no room even without
// remote transactions, and reports whether there are any. The journal does not bound their cost.
func (m *move[S, X]) refuseExcess(line []worth[X], local []bool, limit share) (refused bool) {
	var size share
	placed := map[*bid[X]]bool{}
	for i, w := range line {
		if !local[i] {
			continue
		}
		if b := m.bidOf(w.item); b != nil {
			placed[b] = true
		} else {
			size = size.plus(w.size())
		}
	}
	for _, b := range m.bids {
		if placed[b] && m.hasRoomFor(b, size, limit) {
			size = size.plus(b.size())
		} else if placed[b] {
			m.gone[b.id], m.parts, refused = ErrFull, append(m.parts, b.traits.Parts...), true
		}
	}
	return refused
}

// needed says which of a line have a part of the state in common with a local one behind them, directly or through others.
// Unless the line is valid in its order, the order of arrival counts.
func needed[X any](line []worth[X], local []bool, valid bool) []bool {
	positions := make([]int, len(line))
	for i := range positions {
		positions[i] = i
	}
	if !valid {
		slices.SortFunc(positions, func(a, b int) int { return cmp.Compare(line[a].ticket, line[b].ticket) })
	}
	out, parts := make([]bool, len(line)), map[string]bool{}
	for _, i := range slices.Backward(positions) {
		w := line[i]
		out[i] = slices.ContainsFunc(w.traits.Parts, func(p string) bool { return parts[p] })
		for _, p := range w.traits.Parts {
			parts[p] = parts[p] || out[i] || local[i]
		}
	}
	return out
}

// stays reports whether a transaction is of a local client.
func (t *syncer[S, X]) stays(tx *stm.Tx, m *move[S, X], it *item[X]) bool {
	if b := m.bidOf(it); b != nil {
		return b.own
	}
	r := t.p.index.find(tx, it.id)
	return r != nil && r.local != nil
}

// dismiss notes that a transaction gives way.
func (m *move[S, X]) dismiss(w worth[X]) {
	m.gone[w.id] = ErrFull
	if w.value.compare(m.floors[w.lane]) > 0 {
		m.floors[w.lane] = w.value
	}
	m.parts = append(m.parts, w.traits.Parts...)
}

// crowd is a pool that may hold too much.
type crowd struct {
	limits *Limits
	size   share
	lanes  lanes
	was    lanes           // before the move
	bids   map[string]bool // lanes that have some which need room
}

// over reports whether something must give way.
func (c *crowd) over() bool {
	if !c.size.within(c.limits.all()) {
		return true
	}
	for name, bid := range c.bids {
		if bid && c.above(name) {
			return true
		}
	}
	return false
}

// crowded reports whether it may be a transaction of that lane.
func (c *crowd) crowded(lane string) bool {
	return !c.size.within(c.limits.all()) || c.bids[lane] && c.above(lane)
}

// above reports whether a lane holds more than it did and than it may: by its bids it gets a better part, not a larger one.
func (c *crowd) above(lane string) bool {
	held, was, free := c.lanes.of(lane), c.was.of(lane), c.limits.remote().minus(c.was.all)
	return !held.within(was) && !(held.minus(was).within(free) && held.within(free.times(laneShare)))
}

// expired reports whether a transaction has waited for too long.
func (t *syncer[S, X]) expired(m *move[S, X], it *item[X]) bool {
	return m.event.To.BlockNo >= it.born+chain.BlockNo(t.p.cfg.Limits.AgeMax)
}
