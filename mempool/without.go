package mempool

import (
	"cmp"
	"iter"
	"slices"

	"github.com/synodkit/synod/chain"
)

func (s snapshot[S, X]) FitWithout(taken map[chain.Hash]bool, tip chain.Tip, state S, bytesMax int) []Entry[X] {
	if len(taken) == 0 {
		return s.FitEntries(tip, state, bytesMax)
	}
	best, valid := s.best()
	return s.fitChecked(best, !valid, taken, state, bytesMax)
}

// fitChecked fills a block with those of a line that pass Check. With retry, those that fail get a
// second turn in their order of arrival, since they may have overtaken what they depend on.
func (s snapshot[S, X]) fitChecked(line iter.Seq2[uint64, *item[X]], retry bool, taken map[chain.Hash]bool, state S, bytesMax int) []Entry[X] {
	var out []Entry[X]
	var failed []worth[X]
	room := bytesMax
	for ticket, e := range line {
		if taken[e.id] || len(e.raw) > bytesMax {
			continue
		}
		if len(e.raw) > room {
			return out
		}
		if next, err := s.pool.cfg.Ledger.Check(state, e.x); err == nil {
			state, room = next, room-len(e.raw)
			out = append(out, Entry[X]{e.id, ticket, e.raw, e.x})
		} else if retry {
			failed = append(failed, worth[X]{slot: slot[X]{ticket, e}})
		}
	}
	if len(failed) == 0 {
		return out
	}
	slices.SortFunc(failed, func(a, b worth[X]) int { return cmp.Compare(a.ticket, b.ticket) })
	return append(out, s.fitChecked(values(failed), false, nil, state, room)...)
}
