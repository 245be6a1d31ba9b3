package mempool

import (
	"cmp"
	"math/bits"
	"slices"
)

// rate is a value per unit of block space. A space of 0 counts as 1.
type rate struct{ value, space uint64 }

func (t Traits) rate() rate { return rate{t.Value, uint64(max(t.Space, 0))} }

// compare orders two rates exactly.
func (r rate) compare(other rate) int {
	high, low := bits.Mul64(r.value, max(other.space, 1))
	otherHigh, otherLow := bits.Mul64(other.value, max(r.space, 1))
	return cmp.Or(cmp.Compare(high, otherHigh), cmp.Compare(low, otherLow))
}

// rank returns the pending transactions, the most valuable first. It reports whether they are sure
// to be valid in that order.
func rank[X any](o order[X]) (line []worth[X], valid bool) {
	for _, it := range o.All() {
		if it.traits.Space > 0 || it.sender != "" {
			return byRate(o)
		}
	}
	return byWorth(o), true
}

// byRate is rank for a ledger that gives Traits.Space or is a Sequencer. A transaction has the lowest
// rate among itself and its sender's earlier ones. Later ones add nothing, since their fees may never be
// paid. Other senders take nothing away, or anybody could delay an account by paying into it.
func byRate[X any](o order[X]) (line []worth[X], valid bool) {
	line = make([]worth[X], 0, o.Len())
	lowest := map[string]rate{}
	independent := true
	for ticket, it := range o.All() {
		r, known := lowest[it.sender]
		if own := it.traits.rate(); !known || own.compare(r) < 0 {
			r = own
			lowest[it.sender] = own
		}
		// Any other part may be shared with another sender, on whose transaction this one then depends.
		independent = independent && len(it.traits.Parts) == 1 && it.traits.Parts[0] == it.sender
		line = append(line, worth[X]{slot[X]{ticket, it}, r})
	}
	if slices.IsSortedFunc(line, worth[X].compareValue) {
		return line, true
	}
	slices.SortFunc(line, worth[X].compareValue)
	return line, independent
}

// compareValue puts the more valuable first, and of equal ones the older.
func (w worth[X]) compareValue(other worth[X]) int {
	return cmp.Or(other.value.compare(w.value), cmp.Compare(w.ticket, other.ticket))
}
