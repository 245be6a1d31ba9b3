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
	// lookupsMax bounds the work for one page, or for one step of a stream, however few items match.
	lookupsMax = 512
)

// errBehind says that the index has not reached a cursor's block yet.
var errBehind = errors.New("the history has not reached the cursor")

// termsOf returns the terms that an item must all have to pass a filter.
func (x *Index) termsOf(f api.HistoryFilter) (terms []term, _ error) {
	if f.Value != "" {
		value, err := x.cfg.Canonical(f.Value)
		if err != nil {
			return nil, invalid("value: %w", err)
		}
		terms = append(terms, word{valueRole, value}.term())
	}
	if f.Kind != "" {
		terms = append(terms, word{kindRole, f.Kind}.term())
	}
	if len(terms) == 0 {
		terms = append(terms, word{}.term())
	}
	return terms, nil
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
		reason := fmt.Sprintf("the cursor is of another chain, as after a restore: %s; read the history again", evidence)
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
func (x *Index) stepAfter(ctx context.Context, v view, terms []term, after cursor) (step, error) {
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
	first, last := after.height, min(v.Tip.BlockNo, after.height+lookupsMax)
	if after.number == blockEnd {
		first++
	}
	for height := first; height <= last; height++ {
		numbers, err := x.numbersIn(height, terms)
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
