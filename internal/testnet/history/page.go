package history

import (
	"context"
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/stm"
)

// lagWait is how long a page waits for the index to reach its first block.
const lagWait = 3 * time.Second

// pageRequest is a checked request for a page.
type pageRequest struct {
	filter selection
	before *cursor       // nil for the newest page
	final  chain.BlockNo // the node's last final block, which the newest page must cover
}

// Page returns the items before a cursor, or the newest for "". It takes no turn, so it is not for clients.
func (x *Index) Page(ctx context.Context, f api.HistoryFilter, before string) (api.HistoryPage, error) {
	r, err := x.preparePage(ctx, f, before)
	if err != nil {
		return api.HistoryPage{}, err
	}
	return x.readPage(ctx, r)
}

// preparePage checks a request, and gives the index some time to catch up. A client that has just seen
// its transaction become final then finds that transaction in the newest page.
func (x *Index) preparePage(ctx context.Context, f api.HistoryFilter, before string) (r pageRequest, err error) {
	if r.filter, err = x.selectionOf(f); err != nil {
		return r, err
	}
	first := x.endOf(stm.Peek(ctx, x.cfg.Finalized))
	r.final = first.height
	if before != "" {
		if first, err = x.parseCursor(before); err != nil {
			return r, err
		}
		r.before = &first
	}
	deadline := env.Now(ctx).Add(lagWait)
	return r, stm.Await(ctx, func(tx *stm.Tx) bool {
		v := x.view.Get(tx)
		tip := x.endOf(v.Tip)
		decided := v.closed == "" && (tip.height >= first.height || tip.seconds > first.seconds)
		return decided || env.Reached(tx, deadline)
	})
}

func (x *Index) readPage(ctx context.Context, r pageRequest) (page api.HistoryPage, _ error) {
	_, err := x.reading(ctx, func(v view) (err error) {
		before := x.endOf(v.Tip)
		page = api.HistoryPage{Since: uint64(v.Since), Height: uint64(v.Tip.BlockNo), Latest: before.String()}
		if r.before != nil {
			before = *r.before
		} else if v.Tip.BlockNo < r.final { // the page would lack the newest items, and look complete
			return fmt.Errorf("the history is catching up, and has reached block %d of %d", v.Tip.BlockNo, r.final)
		}
		if err := x.checkChain(ctx, v, before); err != nil {
			return err
		}
		page.Items, page.Next, err = x.itemsBefore(ctx, v, r.filter, before.place)
		for _, item := range page.Items {
			if r.filter.showsOnlyHeight(item) {
				page.Truncated = append(page.Truncated, item.Height)
			}
		}
		page.Items = slices.DeleteFunc(page.Items, r.filter.showsOnlyHeight)
		return err
	})
	return page, err
}

// itemsBefore returns the items of a page, and the cursor of the next page if there may be one.
func (x *Index) itemsBefore(ctx context.Context, v view, s selection, before place) (_ []api.HistoryItem, next string, _ error) {
	found := collected{items: []api.HistoryItem{}}
	blocks := x.blocksWithFirst(s, v.Since, before.height)
	if len(s.terms) == 2 {
		blocks = x.blocksWithBoth(s, v.Since, before.height)
	}
	if s.isFiltered() {
		blocks = x.withTerm(blocks, markTerm(), v.Since, before.height)
	}
	for block, err := range blocks {
		if err != nil {
			return nil, "", err
		}
		if block.unsearched {
			end, err := x.endAt(ctx, v, block.height)
			return found.items, end.String(), err
		}
		for _, number := range slices.Backward(block.numbers) {
			if block.height == before.height && number >= before.number {
				continue
			}
			if found.full() {
				return found.items, found.last.String(), nil
			}
			if err := found.add(x, place{block.height, number}); err != nil {
				return nil, "", err
			}
		}
	}
	return found.items, "", nil
}

// matches are the items of one block that a search has found.
type matches struct {
	height     chain.BlockNo
	numbers    []uint32
	unsearched bool // the search has used up its lookups, and must go on with this block
}

// blocksWith yields the blocks with since < height <= top that have a term, newest first.
func (x *Index) blocksWith(t term, since, top chain.BlockNo) iter.Seq2[matches, error] {
	return func(yield func(matches, error) bool) {
		if top <= since {
			return
		}
		for entry, err := range x.cfg.Store.Scan(t.key(top), t.key(since)) {
			if err != nil {
				yield(matches{}, err)
				return
			}
			height := chain.BlockNo(^binary.BigEndian.Uint64(entry.Key[len(entry.Key)-8:]))
			if !yield(matches{height: height, numbers: decodeNumbers(entry.Value)}, nil) {
				return
			}
		}
	}
}

// blocksWithFirst is blocksWith for the first term of a selection, in either spelling.
func (x *Index) blocksWithFirst(s selection, since, top chain.BlockNo) iter.Seq2[matches, error] {
	blocks := x.blocksWith(s.terms[0], since, top)
	if s.spelled != nil {
		return x.withTerm(blocks, *s.spelled, since, top)
	}
	return blocks
}

// newestBlock returns the first block of blocksWith, or one without numbers.
func (x *Index) newestBlock(t term, since, top chain.BlockNo) (matches, error) {
	for block, err := range x.blocksWith(t, since, top) {
		return block, err
	}
	return matches{}, nil
}

// blocksWithBoth is blocksWith for a selection's two terms, a and b. Each skips to the other's next block, so the
// search costs as much as the rarer term. Keys for each pair of a kind and a value would nearly double the index.
//
// A new scan seeks in every level of the store, and a larger store has more levels. So the scan of a
// goes on for as long as b has the same blocks.
func (x *Index) blocksWithBoth(s selection, since, top chain.BlockNo) iter.Seq2[matches, error] {
	b := s.terms[1]
	return func(yield func(matches, error) bool) {
		lookups := 0
	search:
		for top > since {
			for first, err := range x.blocksWithFirst(s, since, top) {
				if err != nil || lookups >= lookupsMax {
					yield(matches{height: first.height, unsearched: true}, err)
					return
				}
				lookups += 3 // at most: a's block, and b's key and scan
				second, err := x.newestBlockFrom(b, since, first.height)
				if err == nil && second.height < first.height {
					top = second.height // 0 if b has no further block
					continue search
				}
				if !yield(matches{height: first.height, numbers: intersect(first.numbers, second.numbers)}, err) || err != nil {
					return
				}
			}
			return
		}
	}
}

// newestBlockFrom is newestBlock for a term that block top is likely to have. It tries one key before a scan.
func (x *Index) newestBlockFrom(t term, since, top chain.BlockNo) (matches, error) {
	numbers, err := x.numbersIn(top, []term{t})
	if err != nil || len(numbers) > 0 {
		return matches{height: top, numbers: numbers}, err
	}
	return x.newestBlock(t, since, top-1)
}
