package mempool

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm/persist"
)

// preview is the beginning of what is pending, checked on a selected tip that the pool has not reached.
// It depends only on the pool's position and that tip, so any reader may continue another's. Immutable.
type preview[S, X any] struct {
	content[S, X]
	valid persist.Trie[chain.Hash, bool] // the verdict on each transaction that it has checked

	returning []*item[X] // the local transactions of abandoned blocks, which come first
	returned  int        // how many of those it has checked
	ticket    uint64     // of the last pending transaction that it has checked
}

// previewStep is how many transactions a reader checks before it shares its work.
const previewStep = 64

// previewer makes the preview for one reader, from what its STM transaction has read.
type previewer[S, X any] struct {
	ledger  Ledger[S, X]
	parted  bool // the ledger is Parted
	at      *position[S, X]
	content *content[S, X]
	to      target[S]
}

// until returns a preview that is complete, or for which enough holds. It fails only if the ledger has
// a local failure.
func (r previewer[S, X]) until(enough func(*preview[S, X]) bool) (*preview[S, X], error) {
	var v *preview[S, X]
	for {
		shared := r.at.preview.Load()
		sameTip := shared != nil && shared.tip == r.to.fragment.Tip()
		// A reader of a later moment may have checked transactions that this one must not see.
		usable := sameTip && (shared.ticket == 0 || shared.ticket < r.content.order.Hi())
		switch {
		case usable && (v == nil || shared.isAheadOf(v)):
			v = shared
		case v == nil:
			v = r.begin()
		}
		if enough(v) {
			return v, nil
		}
		next, err := r.step(v)
		if err != nil || next == v {
			return next, err
		}
		v = next
		if !sameTip || v.isAheadOf(shared) {
			r.at.preview.CompareAndSwap(shared, v) // if it fails, the next round looks at the winner's
		}
	}
}

func (v *preview[S, X]) isAheadOf(other *preview[S, X]) bool {
	return v.returned > other.returned || v.ticket > other.ticket
}

// begin returns the preview in which nothing is checked yet.
func (r previewer[S, X]) begin() *preview[S, X] {
	return &preview[S, X]{content: content[S, X]{tip: r.to.fragment.Tip(), base: r.to.state, state: r.to.state}, returning: r.returning()}
}

// returning returns the local transactions of the blocks that the reader's tip abandons.
func (r previewer[S, X]) returning() (out []*item[X]) {
	// If the chains are too far apart, all may have been abandoned. The ledger refuses those that have not.
	shared, _ := r.at.lastShared(r.to.fragment)
	for _, block := range r.at.ran.From(uint64(shared) + 1) {
		out = append(out, block...)
	}
	return out
}

// step checks up to previewStep further transactions. It returns v itself if there are none.
func (r previewer[S, X]) step(v *preview[S, X]) (*preview[S, X], error) {
	next := *v
	order, valid := v.order.Edit(), v.valid.Edit()
	for range previewStep {
		s := next.take(r.content)
		if s.item == nil {
			break
		}
		state, err := r.ledger.Check(next.state, s.x)
		if isLocal(err) {
			return nil, err
		}
		valid.Set(s.id, err == nil)
		if err == nil {
			next.state, next.size = state, next.size.plus(s.size())
			order.Set(s.ticket, s.item)
		}
	}
	if !next.isAheadOf(v) {
		return v, nil
	}
	next.order, next.valid = order.Seq(), valid.Trie()
	return &next, nil
}

// take passes the next transaction of a preview that nobody else has yet, and returns it with a
// provisional ticket. At the end its item is nil.
func (v *preview[S, X]) take(c *content[S, X]) slot[X] {
	if v.returned < len(v.returning) {
		v.returned++
		return slot[X]{uint64(v.returned), v.returning[v.returned-1]}
	}
	ticket, it := c.after(v.ticket)
	if it != nil {
		v.ticket = ticket
	}
	return slot[X]{ticket + uint64(len(v.returning)), it}
}
