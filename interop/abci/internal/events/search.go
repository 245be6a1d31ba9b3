package events

import (
	"context"
	"errors"
	"fmt"
	"slices"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
)

// The work of a search is counted in steps. Reading the next entry of the index is one step.
const (
	seekSteps    = 4
	loadSteps    = 8
	bytesPerStep = 256
)

// ErrTooBroad says that a search has used up its steps. It never returns a partial answer.
var ErrTooBroad = errors.New("query is too broad")

// Item is a transaction or a block.
type Item struct{ Height, Position int64 }

// Request selects a page of a search.
type Request struct {
	Search
	Skip, Size int
	Descending bool
	StepsMax   int

	// Load returns the events of an item, for conditions that the index cannot decide.
	Load func(Item) ([]pb.Event, error)
}

// Find returns a page of the matches, and the number of all. It ignores conditions on tx.hash.
//
// A store scans only forwards, so Find counts the matches of each block, and then lists those of the
// blocks on the page.
func (x Index) Find(ctx context.Context, r Request) (page []Item, total int, _ error) {
	type count struct {
		height  int64
		matches int
	}
	var counts []count
	f := finder{Index: x, Request: r}
	err := f.each(ctx, r.First, r.Last, func(p posting) {
		counts, total = append(counts, count{p.height, len(p.positions)}), total+len(p.positions)
	})
	if r.Descending {
		slices.Reverse(counts)
	}
	f.steps = 0
	for _, c := range counts {
		if err != nil || len(page) == r.Size {
			break
		}
		if r.Skip < c.matches {
			err = f.each(ctx, c.height, c.height, func(p posting) {
				if r.Descending {
					slices.Reverse(p.positions)
				}
				for i := r.Skip; i < len(p.positions) && len(page) < r.Size; i++ {
					page = append(page, Item{p.height, int64(p.positions[i])})
				}
			})
		}
		r.Skip = max(r.Skip-c.matches, 0)
	}
	if err != nil {
		return nil, 0, err
	}
	return page, total, nil
}

// finder is one run of a search.
type finder struct {
	Index
	Request
	steps int
}

func (f *finder) spend(ctx context.Context, steps, bytes int, height int64) error {
	if f.steps += steps + bytes/bytesPerStep; f.steps > f.StepsMax {
		return fmt.Errorf("%w: heights %d to %d take more than the limit of %d steps; narrow the range of heights",
			ErrTooBroad, f.First, height, f.StepsMax)
	}
	return ctx.Err()
}

// each visits the matches by rising height. It scans one term until another lets it skip heights, and
// then scans that one, so the work depends on the rarest term and not on the order of the conditions.
func (f *finder) each(ctx context.Context, first, last int64, visit func(posting)) error {
	lead := f.terms[0]
scan:
	for first <= last {
		for p, err := range f.scan(lead, first, last) {
			if err := errors.Join(err, f.spend(ctx, 1, 2*len(p.positions), p.height)); err != nil {
				return err
			}
			for _, t := range f.terms {
				if t == lead {
					continue
				}
				other, err := f.seek(t, p.height, last)
				if err := errors.Join(err, f.spend(ctx, seekSteps, 2*len(other.positions), p.height)); err != nil || other.height == 0 {
					return err
				}
				if other.height > p.height {
					lead, first = t, other.height
					continue scan
				}
				p.positions = slices.DeleteFunc(p.positions, func(position uint16) bool {
					_, shared := slices.BinarySearch(other.positions, position)
					return !shared
				})
			}
			if p.positions, err = f.confirm(ctx, p); err != nil {
				return err
			}
			if len(p.positions) > 0 {
				visit(p)
			}
		}
		first = last + 1
	}
	return nil
}

// confirm returns the positions of the candidates whose events match.
func (f *finder) confirm(ctx context.Context, p posting) (matches []uint16, _ error) {
	if !f.inexact {
		return p.positions, nil
	}
	for _, position := range p.positions {
		events, err := f.Load(Item{p.height, int64(position)})
		size := (&pb.ExecTxResult{Events: events}).Size()
		if err := errors.Join(err, f.spend(ctx, loadSteps, size*len(f.terms), p.height)); err != nil {
			return nil, err
		}
		if f.Accepts(p.height, events) {
			matches = append(matches, position)
		}
	}
	return matches, nil
}
