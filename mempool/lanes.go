package mempool

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// laneShare is how often a lane may hold what is still free of the part that all lanes have.
const laneShare = 2

// admits reports whether a lane that holds mine, of all that lanes hold, may add a transaction. One lane alone gets two thirds of the part, so a third
// is there for who comes next; and so on. A lane that holds more than its share then adds nothing until blocks have taken what is over, and
// what blocks take is for the others: of n lanes that always want more each comes to hold 2/(2n+1). Nobody has to give way for that: what was
// admitted stays. (Choudhury, Hahne, Dynamic queue length thresholds for shared-memory packet switches, 1998.)
func (l *Limits) admits(all, mine, size share) bool {
	free := l.remote().minus(all)
	return size.within(free) && mine.plus(size).within(free.times(laneShare))
}

// lanes are the shares of those that have any, and their sum. Immutable.
type lanes struct {
	by  persist.Trie[string, share]
	all share
}

func (ls lanes) of(name string) share {
	s, _ := ls.by.Get(name)
	return s
}

// with counts a transaction, unless it came by no lane.
func (ls lanes) with(name string, size share) lanes {
	if name == "" {
		return ls
	}
	return lanes{ls.by.Set(name, ls.of(name).plus(size)), ls.all.plus(size)}
}

// plus adds what a pass has added up, which may be less than nothing. Who holds nothing has no share.
func (ls lanes) plus(shares map[string]share) lanes {
	e := ls.by.Edit()
	for name, more := range shares {
		ls.all = ls.all.plus(more)
		if s := ls.of(name).plus(more); s.count > 0 {
			e.Set(name, s)
		} else {
			e.Delete(name)
		}
	}
	ls.by = e.Trie()
	return ls
}

// peerLane implements [Lane].
type peerLane[S, X any] struct {
	pool  *pool[S, X]
	name  string
	since uint64 // the first ticket after Anew
}

func (p *pool[S, X]) Lane(name string) peerLane[S, X] { return peerLane[S, X]{pool: p, name: name} }

func (l peerLane[S, X]) Has(tx *stm.Tx, id chain.Hash) bool { return l.pool.Has(tx, id) }

func (l peerLane[S, X]) Generation(tx *stm.Tx) uint64 { return l.pool.generation.Get(tx) }

func (l peerLane[S, X]) Room(tx *stm.Tx, bytes int) bool {
	return l.pool.describer != nil || l.pool.room(l.pool.content.Get(tx), l.name, share{1, bytes, 0})
}

func (l peerLane[S, X]) Offer(ctx context.Context, raw []byte) error {
	a := admission[S, X]{p: l.pool, id: chain.HashOf(raw), size: len(raw), lane: l.name}
	_, err := a.run(ctx, raw)
	return err
}

// full says why there is no room: what is pending, and of that what the lane holds.
func full[S, X any](c *content[S, X], lane string) error {
	err := fmt.Errorf("%w: %d transactions, %d bytes", ErrFull, c.size.count, c.size.bytes)
	if lane != "" {
		s := c.lanes.of(lane)
		err = fmt.Errorf("%w; %d and %d of this lane, of %d and %d of all", err, s.count, s.bytes, c.lanes.all.count, c.lanes.all.bytes)
	}
	return err
}

func (l peerLane[S, X]) Held(tx *stm.Tx) (count, bytes int) {
	s := l.pool.content.Get(tx).lanes.of(l.name)
	return s.count, s.bytes
}
