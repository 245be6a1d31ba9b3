package mempool

import (
	"cmp"
	"maps"
	"slices"

	"github.com/synodkit/synod/chain"
)

// kept is a transaction in the journal that is not pending: included at a block, or aside since the ledger first refused it at a tip.
type kept[X any] struct {
	local *local[X]
	at    chain.Tip
	aside bool
}

// shelf has all that are kept. They are those of K blocks, so a new block must not cost a look at each. Private to the sync task.
type shelf[X any] struct {
	all   map[chain.Hash]*kept[X]
	aside map[chain.Hash]*kept[X] // of all
	ages  []past                  // of all, the lowest block first, and of some that have left since

	unsorted bool // ages are, until the next takeDeep
}

func newShelf[X any]() *shelf[X] {
	return &shelf[X]{all: map[chain.Hash]*kept[X]{}, aside: map[chain.Hash]*kept[X]{}}
}

func (s *shelf[X]) put(k *kept[X]) {
	id := k.local.item.id
	if was := s.all[id]; was == nil || was.at != k.at {
		if n := len(s.ages); n > 0 && s.ages[n-1].at.BlockNo > k.at.BlockNo { // after a rollback
			s.unsorted = true
		}
		s.ages = append(s.ages, past{id, k.at})
	}
	s.remove(id)
	s.all[id] = k
	if k.aside {
		s.aside[id] = k
	}
}

func (s *shelf[X]) remove(id chain.Hash) {
	delete(s.all, id)
	delete(s.aside, id)
}

// setAside does so with all.
func (s *shelf[X]) setAside() {
	for id, k := range s.all {
		k.aside, s.aside[id] = true, k
	}
}

// takeDeep takes out those that nothing can bring back any more, in the order of the journal.
func (s *shelf[X]) takeDeep(tip chain.Tip, k int) (out []*kept[X]) {
	if s.unsorted {
		slices.SortFunc(s.ages, func(a, b past) int { return cmp.Compare(a.at.BlockNo, b.at.BlockNo) })
		s.unsorted = false
	}
	n := 0
	for ; n < len(s.ages) && deep(tip, s.ages[n].at, k); n++ {
		p := s.ages[n]
		if x := s.all[p.id]; x != nil && x.at == p.at {
			out = append(out, x)
			s.remove(p.id)
		}
	}
	s.ages = s.ages[n:]
	return byNumber(out)
}

// refused are those aside, in the order of the journal.
func (s *shelf[X]) refused() []*kept[X] { return byNumber(slices.Collect(maps.Values(s.aside))) }

// in are those of a block, in the order of the journal.
func (s *shelf[X]) in(block chain.Tip) (out []*kept[X]) {
	for _, k := range s.all {
		if !k.aside && k.at == block {
			out = append(out, k)
		}
	}
	return byNumber(out)
}

func byNumber[X any](ks []*kept[X]) []*kept[X] {
	slices.SortFunc(ks, func(a, b *kept[X]) int { return cmp.Compare(a.local.number, b.local.number) })
	return ks
}
