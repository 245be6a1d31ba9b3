package facts

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p/internal/recent"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// Fact is what somebody has said, in the form that travels. It is immutable.
type Fact struct {
	ID  chain.Hash // of Raw
	Raw []byte
}

// Of is the fact with these bytes.
func Of(raw []byte) Fact { return Fact{chain.HashOf(raw), raw} }

// Limits bound a Pool.
type Limits struct {
	FactsMax int                            // of each urgency, default 4096; then the oldest is forgotten
	BytesMax int                            // of each urgency, default 16 MiB; likewise
	Match    func(filter, fact []byte) bool // whether a filter lets a fact pass; nil: every one does
}

// Pool is a bounded set of facts, in the order in which they were added: a Source for what a node says and relays. Any task may use it.
type Pool struct {
	limits Limits
	lanes  [urgencies]*stm.Var[lane]
	places *stm.Var[persist.Trie[chain.Hash, place]]
	gone   *stm.Var[recent.IDs]
}

// lane holds the facts of one urgency.
type lane struct {
	facts persist.Seq[Fact]
	bytes int
}

// place is where a fact stands.
type place struct {
	urgency Urgency
	number  uint64
}

// NewPool makes an empty pool. Its numbers begin with the time, so that a cursor of an earlier life is behind nothing.
func NewPool(ctx context.Context, l Limits) (*Pool, error) {
	if l.FactsMax == 0 {
		l.FactsMax = 4096
	}
	if l.BytesMax == 0 {
		l.BytesMax = 16 << 20
	}
	if l.FactsMax < 1 || l.BytesMax < 1 {
		return nil, fmt.Errorf("facts: Limits: FactsMax %d and BytesMax %d must be positive", l.FactsMax, l.BytesMax)
	}
	if l.Match == nil {
		l.Match = func(_, _ []byte) bool { return true }
	}
	p := &Pool{limits: l, places: stm.NewVar(persist.Trie[chain.Hash, place]{}).Label("facts.places")}
	p.gone = stm.NewVar(recent.IDs{}).Label("facts.gone")
	first := uint64(max(0, env.Now(ctx).UnixNano()))
	for u := range p.lanes {
		p.lanes[u] = stm.NewVar(lane{facts: persist.NewSeq[Fact](first)}).Label(fmt.Sprintf("facts.lane %d", u))
	}
	return p, nil
}

// Known reports whether the pool holds a fact, or remembers that it was pushed out or forgotten. A node that
// relays asks this in Config.New, or full pools would take back what they have just pushed out, and pass it
// around for ever. The pool remembers the IDs of the last 65,536 facts that have left, or of four times as many
// as it has ever held if that is more. They do not count against Limits.BytesMax.
func (p *Pool) Known(tx *stm.Tx, id chain.Hash) bool {
	_, held := p.places.Get(tx).Get(id)
	return held || p.gone.Get(tx).Has(id)
}

// goneForEachHeld is how many IDs a pool remembers for each fact that it has held at once. A multiple of
// Limits.FactsMax would be unbounded for a pool that only BytesMax or Forget keeps small.
const goneForEachHeld = 4

// remember keeps the ID of a fact that is about to leave, for Known. Call it before p.places is set without the
// fact: the pool is at its fullest then.
func (p *Pool) remember(tx *stm.Tx, id chain.Hash) {
	p.gone.Set(tx, p.gone.Get(tx).With(id, goneForEachHeld*p.places.Get(tx).Len()))
}

// Add says a fact to all who pull, once more if the pool holds it already. One that is larger than the pool is no fact of its.
func (p *Pool) Add(tx *stm.Tx, u Urgency, f Fact) {
	if len(f.Raw) > p.limits.BytesMax {
		return
	}
	p.forget(tx, f.ID)
	l, places := p.lanes[u].Get(tx), p.places.Get(tx)
	l.facts, l.bytes, places = l.facts.Append(f), l.bytes+len(f.Raw), places.Set(f.ID, place{u, l.facts.Hi()})
	for l.facts.Len() > p.limits.FactsMax || l.bytes > p.limits.BytesMax {
		for n, old := range l.facts.All() {
			l.facts, l.bytes, places = l.facts.Drop(n+1), l.bytes-len(old.Raw), places.Delete(old.ID)
			p.remember(tx, old.ID)
			break
		}
	}
	p.lanes[u].Set(tx, l)
	p.places.Set(tx, places)
}

// forget takes a fact out.
func (p *Pool) forget(tx *stm.Tx, id chain.Hash) {
	places := p.places.Get(tx)
	at, ok := places.Get(id)
	if !ok {
		return
	}
	l := p.lanes[at.urgency].Get(tx)
	f, _ := l.facts.Get(at.number)
	p.lanes[at.urgency].Set(tx, lane{l.facts.Delete(at.number), l.bytes - len(f.Raw)})
	p.places.Set(tx, places.Delete(id))
}

var errStays = errors.New("facts: the fact is still of use")

// Forget takes out all facts that are of no use any more. The writes of useless are undone for each fact that stays.
func (p *Pool) Forget(tx *stm.Tx, useless func(fact []byte) bool) {
	for _, l := range p.lanes {
		for _, f := range l.Get(tx).facts.All() {
			_ = stm.Try(tx, func(tx *stm.Tx) error { // the error only undoes
				if !useless(f.Raw) {
					return errStays
				}
				p.remember(tx, f.ID)
				p.forget(tx, f.ID)
				return nil
			})
		}
	}
}

// From implements Source.
func (p *Pool) From(tx *stm.Tx, u Urgency, at uint64) iter.Seq2[uint64, []byte] {
	facts := p.lanes[u].Get(tx).facts
	if at > facts.Hi() {
		at = 0 // of another life
	}
	return func(yield func(uint64, []byte) bool) {
		for n, f := range facts.From(at) {
			if !yield(n, f.Raw) {
				return
			}
		}
	}
}

// Match implements Source.
func (p *Pool) Match(filter, fact []byte) bool { return p.limits.Match(filter, fact) }
