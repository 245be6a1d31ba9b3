package history

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/store"
)

const (
	itemsMax = 100
	// pageBytes is the size of items at which a page ends. Their JSON can be several times larger.
	pageBytes = 256 << 10
	// lookupsMax bounds the lookups of one page, or the blocks of one step of a stream, however few items match.
	lookupsMax = 512
)

// errBehind says that the index has not reached a cursor's block yet.
var errBehind = errors.New("the history has not reached the cursor")

// selection is a checked filter.
type selection struct {
	api.HistoryFilter
	terms []term // that an item must all have, unless it is a mark

	// spelled, if set, may stand in for the first of the terms. It is the term of the value as the filter
	// spells it. Until its repair, a block that release v0.10.0 has indexed may have an item only under that.
	spelled *term
}

func (x *Index) selectionOf(f api.HistoryFilter) (selection, error) {
	s := selection{HistoryFilter: f}
	if f.Value != "" {
		value, err := x.cfg.Canonical(f.Value)
		if err != nil {
			return s, invalid("value: %w", err)
		}
		s.terms = append(s.terms, word{valueRole, value}.term())
		if value != f.Value {
			s.spelled = new(word{valueRole, f.Value}.term())
		}
	}
	if f.Kind != "" {
		s.terms = append(s.terms, word{kindRole, f.Kind}.term())
	}
	if len(s.terms) == 0 {
		s.terms = append(s.terms, word{}.term())
	}
	return s, nil
}

func (s selection) isFiltered() bool { return s.HistoryFilter != api.HistoryFilter{} }

// alternatives returns lists of terms. An item is selected if it has all terms of any list.
func (s selection) alternatives() [][]term {
	lists := [][]term{s.terms}
	if s.spelled != nil {
		lists = append(lists, append([]term{*s.spelled}, s.terms[1:]...))
	}
	if s.isFiltered() {
		lists = append(lists, []term{markTerm()})
	}
	return lists
}

// showsOnlyHeight reports whether an item is a mark that must be sent beside the items. A loop over one kind
// relies on an event of that kind in each item. A loop over a value meets items of every shape anyway.
func (s selection) showsOnlyHeight(item api.HistoryItem) bool {
	return s.Kind != "" && s.Kind != truncatedKind && isMark(item.Tx, item.Receipt)
}

// reading runs read on the current view, and returns that view. It begins again if blocks have left the
// view meanwhile, since read would have missed their items in silence.
func (x *Index) reading(ctx context.Context, read func(view) error) (view, error) {
	for ctx.Err() == nil {
		v := x.view.Load(ctx)
		if v.closed != "" {
			return v, errors.New(v.closed)
		}
		err := read(v)
		if x.view.Load(ctx).removals == v.removals {
			return v, err
		}
	}
	return view{}, context.Cause(ctx)
}

// endAt returns the end of a block from v.Since to v.Tip.
func (x *Index) endAt(ctx context.Context, v view, height chain.BlockNo) (cursor, error) {
	switch height {
	case 0:
		return x.genesis, nil
	case v.Tip.BlockNo:
		return x.endOf(v.Tip), nil
	}
	header, err := x.cfg.Chain.At(ctx, height)
	if err != nil {
		return cursor{}, fmt.Errorf("reading block %d: %w", height, err)
	}
	return x.endOf(header.Tip()), nil
}

// checkChain refuses a cursor of another chain. It cannot judge one below v.Since.
func (x *Index) checkChain(ctx context.Context, v view, c cursor) error {
	foreign := func(evidence string) error {
		reason := fmt.Sprintf("the cursor is of another chain, as after a restore: %s; go on from a block that has survived", evidence)
		return &api.StatusError{Status: http.StatusConflict, Reason: reason}
	}
	switch tip := x.endOf(v.Tip); {
	case c.height < v.Since:
		return nil
	case c.height > tip.height && tip.seconds > c.seconds: // times rise along a chain
		return foreign(fmt.Sprintf("this node's block %d is later than the cursor's block %d", tip.height, c.height))
	case c.height > tip.height:
		return fmt.Errorf("%w: it is at block %d, and the cursor in block %d", errBehind, tip.height, c.height)
	}
	ours, err := x.endAt(ctx, v, c.height)
	if err == nil && ours.block != c.block {
		return foreign(fmt.Sprintf("this node has another block %d", c.height))
	}
	return err
}

// collected holds the items of a page, or of one step of a stream.
type collected struct {
	items []api.HistoryItem
	bytes int
	last  cursor
}

func (c *collected) full() bool { return len(c.items) == itemsMax || c.bytes >= pageBytes }

func (c *collected) add(x *Index, at place) error {
	item, err := x.loadItem(at)
	c.items = append(c.items, item.HistoryItem)
	c.bytes += item.bytes
	c.last = item.at
	return err
}

// step is the part of a stream that one turn reads.
type step struct {
	items []api.HistoryItem // oldest first
	next  cursor            // all items up to here have been read
}

// stepAfter reads the next items after a cursor. While the index lags behind the cursor, it reads none.
func (x *Index) stepAfter(ctx context.Context, v view, s selection, after cursor) (step, error) {
	if after.height < v.Since || after.height == v.Since && after.number != blockEnd {
		reason := fmt.Sprintf("the cursor is in block %d, and this node's history begins after block %d: ask a node that keeps more blocks", after.height, v.Since)
		return step{}, &api.StatusError{Status: http.StatusGone, Reason: reason}
	}
	if err := x.checkChain(ctx, v, after); errors.Is(err, errBehind) {
		return step{next: after}, nil
	} else if err != nil {
		return step{}, err
	}
	var found collected
	first := after.height
	if after.number == blockEnd {
		first++
	}
	if first+lookupsMax <= v.Tip.BlockNo { // a search costs more than a few lookups
		var err error
		if first, err = x.firstCandidate(s, first, v.Tip.BlockNo); err != nil {
			return step{}, err
		}
	}
	last := min(v.Tip.BlockNo, first+lookupsMax-1)
	for height := first; height <= last; height++ {
		numbers, err := x.selectedIn(height, s)
		if err != nil {
			return step{}, err
		}
		for _, number := range numbers {
			if height == after.height && number <= after.number {
				continue
			}
			if found.full() {
				return step{found.items, found.last}, nil
			}
			if err := found.add(x, place{height, number}); err != nil {
				return step{}, err
			}
		}
	}
	next, err := x.endAt(ctx, v, last)
	return step{found.items, next}, err
}

// firstCandidate returns a height from first to top, below which no block from first on has a selected item.
func (x *Index) firstCandidate(s selection, first, top chain.BlockNo) (chain.BlockNo, error) {
	for _, terms := range s.alternatives() {
		candidate := first
		for _, t := range terms {
			var err error
			if candidate, err = x.oldestBlock(t, candidate, top); err != nil {
				return 0, err
			}
		}
		top = candidate
	}
	return top, nil
}

// oldestBlock returns the lowest height from first to top that has a term, or top if there is none. The keys
// sort the newest first, so it has to bisect.
func (x *Index) oldestBlock(t term, first, top chain.BlockNo) (chain.BlockNo, error) {
	for probe := top - 1; first < top; probe = first + (top-first)/2 {
		block, err := x.newestBlock(t, first-1, probe)
		switch {
		case err != nil:
			return 0, err
		case len(block.numbers) > 0:
			top = block.height
		default:
			first = probe + 1
		}
	}
	return top, nil
}

// selectedIn returns the selected items of a block, in order.
func (x *Index) selectedIn(height chain.BlockNo, s selection) (selected []uint32, _ error) {
	for _, terms := range s.alternatives() {
		numbers, err := x.numbersIn(height, terms)
		if err != nil {
			return nil, err
		}
		selected = union(selected, numbers)
	}
	return selected, nil
}

// numbersIn returns the items of a block that have all terms, in order.
func (x *Index) numbersIn(height chain.BlockNo, terms []term) (numbers []uint32, _ error) {
	for i, t := range terms {
		value, err := x.cfg.Store.Get(t.key(height))
		switch {
		case errors.Is(err, store.ErrNotFound):
			return nil, nil
		case err != nil:
			return nil, err
		case i == 0:
			numbers = decodeNumbers(value)
		default:
			numbers = intersect(numbers, decodeNumbers(value))
		}
	}
	return numbers, nil
}

// intersect removes from a the numbers that the sorted b lacks.
func intersect(a, b []uint32) []uint32 {
	return slices.DeleteFunc(a, func(number uint32) bool {
		_, found := slices.BinarySearch(b, number)
		return !found
	})
}
