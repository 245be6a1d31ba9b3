package mempool

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// Backlog holds the transactions from which a producer fills a block. Unlike those of a [Snapshot], they
// have not been checked on the selected tip, so they are available only through [Backlog.FitEntries].
// A Backlog is immutable, and the zero value is empty.
type Backlog[S, X any] struct{ entries erasedBacklog }

// Backlog returns the transactions for a block on the tip that is selected in tx. It checks none of them,
// and waits only while Config.Selection does. It holds every transaction that [Pool.Snapshot] would return.
func (p *Pool[S, X]) Backlog(tx *stm.Tx) Backlog[S, X] {
	return Backlog[S, X]{p.pool.erasedBacklog(tx, p.lagging)}
}

// HasPending reports whether [Pool.Snapshot] would return a transaction, and waits only when that would.
// While the pool is behind the selection, HasPending stops checking soon after the first valid transaction.
func (p *Pool[S, X]) HasPending(tx *stm.Tx) bool { return p.pool.hasPending(tx, p.lagging) }

// FitEntries is like [Snapshot.FitEntries]. Even just after a block, it checks only the transactions
// that it returns, and those that it passes over because they are no longer valid.
//
// Call FitEntries outside STM transactions.
func (b Backlog[S, X]) FitEntries(tip chain.Tip, state S, bytesMax int) []Entry[X] {
	return typedEntries[X](b.entries.fit(tip, state, bytesMax))
}

// erasedBacklog is the pool's own content, and what a rollback adds to it.
type erasedBacklog struct {
	own       erasedEntries
	returning any // a []*item[any], or nil; see previewer.returning
}

func (p *pool[S, X]) erasedBacklog(tx *stm.Tx, lagging bool) erasedBacklog {
	c := p.content.Get(tx)
	b := erasedBacklog{own: erasedEntries{c, p}}
	if lagging {
		return b
	}
	if f, state := p.cfg.Selection(tx); f.Tip() != c.tip {
		b.returning = p.previewer(tx, target[S]{f, state}).returning()
	}
	return b
}

func (p *pool[S, X]) hasPending(tx *stm.Tx, lagging bool) bool {
	c := p.content.Get(tx)
	if !lagging {
		c = p.selectedContent(tx, c, func(v *preview[S, X]) bool { return v.size.count > 0 })
	}
	return c.size.count > 0
}

//go:noinline
func (b erasedBacklog) fit(tip chain.Tip, state any, bytesMax int) []Entry[any] {
	if b.own.content == nil {
		return nil
	}
	s := snapshotOf(b.own)
	// On the pool's own tip, the returning transactions have run, and FitEntries would not check them.
	if returning, _ := b.returning.([]*item[any]); len(returning) > 0 && tip != s.tip {
		s.content = s.content.behind(returning)
	}
	return s.FitEntries(tip, state, bytesMax)
}

// behind returns the transactions of c behind others, with the provisional tickets of a preview. Nothing
// has checked that sequence, so the result serves only to fill a block on another tip than that of c.
func (c *content[S, X]) behind(first []*item[X]) *content[S, X] {
	all := preview[S, X]{content: content[S, X]{tip: c.tip}, returning: first}
	order := all.order.Edit()
	for s := all.take(c); s.item != nil; s = all.take(c) {
		order.Set(s.ticket, s.item)
		all.size = all.size.plus(s.size())
	}
	all.order = order.Seq()
	return &all.content
}
