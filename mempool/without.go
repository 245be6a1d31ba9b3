package mempool

import "github.com/synodkit/synod/chain"

func (s snapshot[S, X]) FitWithout(taken map[chain.Hash]bool, tip chain.Tip, state S, bytesMax int) []Entry[X] {
	if len(taken) == 0 {
		return s.FitEntries(tip, state, bytesMax)
	}
	var out []Entry[X]
	room := bytesMax
	for ticket, e := range s.best() {
		if taken[e.id] || len(e.raw) > bytesMax {
			continue
		}
		if len(e.raw) > room {
			break
		}
		if next, err := s.pool.cfg.Ledger.Check(state, e.x); err == nil {
			state, room = next, room-len(e.raw)
			out = append(out, Entry[X]{e.id, ticket, e.raw, e.x})
		}
	}
	return out
}
