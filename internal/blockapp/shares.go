package blockapp

import (
	"cmp"
	"slices"

	"github.com/synodkit/synod/chain"
)

// sharedBytes is the room of node.Tree.Derive. It determines what nodes compute, so it must never change.
const sharedBytes = chain.BodyBytesMax * 3 / 4

// sharesFirst moves to the end the transactions that exceed their author's share of a block. Shares
// are equal, and what an author leaves goes to the others. Both parts keep their order, so each
// author's nonces stay in order, and nothing moves if all fit.
func sharesFirst(txs [][]byte, authors []int) [][]byte {
	type place struct{ index, end int } // end is the author's bytes up to and with the transaction
	places, used := make([]place, len(txs)), map[int]int{}
	for i, tx := range txs {
		used[authors[i]] += len(tx)
		places[i] = place{i, used[authors[i]]}
	}
	slices.SortStableFunc(places, func(a, b place) int { return cmp.Compare(a.end, b.end) })
	inShare, room := make([]bool, len(txs)), sharedBytes
	for _, p := range places {
		room -= len(txs[p.index])
		inShare[p.index] = room >= 0
	}
	var shares, rest [][]byte
	for i, tx := range txs {
		if inShare[i] {
			shares = append(shares, tx)
		} else {
			rest = append(rest, tx)
		}
	}
	return append(shares, rest...)
}
