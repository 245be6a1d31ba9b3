package mempool

import (
	"maps"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm/persist"
)

// A preview checks everything that is pending before a transaction. With a Parted ledger, Status instead
// checks only what that transaction depends on, so that a waiting client costs no check of the backlog.

// spotChecks is what the readers of a position share about single transactions. Immutable.
type spotChecks[X any] struct {
	groups  *groups[X] // of what is pending below ticket grouped
	grouped uint64

	tip   chain.Tip
	valid persist.Trie[chain.Hash, bool] // the verdicts on that tip
	cost  int                            // how many grouped transactions the readers have visited on that tip
}

// spotChecks returns the shared work on the reader's tip.
func (r previewer[S, X]) spotChecks() *spotChecks[X] {
	shared, tip := r.at.spotChecks.Load(), r.to.fragment.Tip()
	if shared != nil && shared.tip == tip {
		return shared
	}
	next := &spotChecks[X]{tip: tip}
	if shared != nil {
		next.groups, next.grouped = shared.groups, shared.grouped
	} else {
		next.groups, next.grouped = &groups[X]{of: map[string]*group[X]{}}, r.content.order.Hi()
		for ticket, it := range r.content.order.All() {
			next.groups.add(slot[X]{ticket, it})
		}
	}
	r.at.spotChecks.CompareAndSwap(shared, next) // if it fails, this reader works alone
	return next
}

// isValid reports whether a Snapshot on the reader's tip holds a transaction. It fails only if the ledger
// has a local failure.
func (r previewer[S, X]) isValid(rec *record[X]) (bool, error) {
	if rec.stage == Pending && r.mayCheckAlone(rec.item) {
		shared := r.spotChecks()
		if valid, known := shared.valid.Get(rec.id); known {
			return valid, nil
		}
		if line, ok := r.dependencies(shared, rec.item.traits.Parts, rec.item); ok {
			_, valid, err := r.checkLine(line)
			return valid, err
		}
	}
	v, err := r.until(func(v *preview[S, X]) bool {
		_, checked := v.valid.Get(rec.id)
		return checked
	})
	if err != nil {
		return false, err
	}
	valid, _ := v.valid.Get(rec.id)
	return valid, nil
}

// stateFor returns a state on which a queued transaction gets the verdict that it would get behind all
// pending ones. It fails only if the ledger has a local failure.
func (r previewer[S, X]) stateFor(it *item[X]) (state S, err error) {
	if r.mayCheckAlone(it) {
		if line, ok := r.dependencies(r.spotChecks(), it.traits.Parts, nil); ok {
			state, _, err = r.checkLine(line)
			return state, err
		}
	}
	v, err := r.until(isNeverEnough)
	if err != nil {
		return state, err
	}
	return v.state, nil
}

// mayCheckAlone reports whether the parts of a transaction name all that it depends on. Those of abandoned
// blocks are in no group, and after a rollback the pool checks everything anyway.
func (r previewer[S, X]) mayCheckAlone(it *item[X]) bool {
	return r.parted && len(it.traits.Parts) > 0 && len(r.returning()) == 0
}

// dependencies returns, in their order, the pending transactions that some parts depend on. If last is not
// nil, they end with it. It returns false if the preview must answer instead.
func (r previewer[S, X]) dependencies(shared *spotChecks[X], parts []string, last *item[X]) ([]slot[X], bool) {
	// Many readers of one large group would each check it from its start, while they share one preview.
	if shared.groups.whole || shared.cost > r.content.order.Len() {
		return nil, false
	}
	d := dependencySearch[X]{last: last, parts: map[string]bool{}}
	for _, p := range parts {
		d.parts[p] = true
	}
	for ticket, it := range r.content.order.Backward() {
		if ticket < shared.grouped {
			break
		}
		if len(it.traits.Parts) == 0 { // everything later depends on it
			return nil, false
		}
		d.visit(slot[X]{ticket, it})
	}
	near, _ := shared.groups.near(slices.Sorted(maps.Keys(d.parts)))
	for _, s := range slices.Backward(near) {
		if s.ticket < r.content.order.Hi() { // a reader of a later moment may have made the groups
			d.visit(s)
		}
	}
	r.share(func(next *spotChecks[X]) { next.cost += max(len(near), len(d.found)) })
	slices.Reverse(d.found)
	return d.found, true
}

// dependencySearch visits transactions from the newest to the oldest.
type dependencySearch[X any] struct {
	last  *item[X] // those after it do not count; nil once it is found
	parts map[string]bool
	found []slot[X]
}

func (d *dependencySearch[X]) visit(s slot[X]) {
	if d.last != nil && s.id != d.last.id {
		return
	}
	d.last = nil
	if !slices.ContainsFunc(s.traits.Parts, func(p string) bool { return d.parts[p] }) {
		return
	}
	d.found = append(d.found, s)
	for _, p := range s.traits.Parts {
		d.parts[p] = true
	}
}

// checkLine checks transactions in order on the reader's tip, and shares the verdicts. It returns the state
// after them, and whether the last one is valid.
func (r previewer[S, X]) checkLine(line []slot[X]) (state S, lastIsValid bool, _ error) {
	state, valid := r.to.state, make([]bool, len(line))
	for i, s := range line {
		next, err := r.ledger.Check(state, s.x)
		if isLocal(err) {
			return state, false, err
		}
		if err == nil {
			state, valid[i] = next, true
		}
		lastIsValid = valid[i]
	}
	r.share(func(next *spotChecks[X]) {
		verdicts := next.valid.Edit()
		for i, s := range line {
			verdicts.Set(s.id, valid[i])
		}
		next.valid = verdicts.Trie()
	})
	return state, lastIsValid, nil
}

// share publishes a change of the shared work, unless that is for another tip by now.
func (r previewer[S, X]) share(change func(*spotChecks[X])) {
	for {
		was := r.at.spotChecks.Load()
		if was.tip != r.to.fragment.Tip() {
			return
		}
		next := *was
		change(&next)
		if r.at.spotChecks.CompareAndSwap(was, &next) {
			return
		}
	}
}
