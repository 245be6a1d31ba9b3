package main

import (
	"slices"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node"
)

// takeTurns replaces the mempool's order of arrival. Records pay no fee, so one author's backlog would
// otherwise delay all others. Each author's records keep their order, as their nonces require.
func takeTurns(p node.Proposal[state, record]) [][]byte {
	var rounds [][][]byte
	taken := map[sign.PublicKey]int{}
	for _, e := range p.Pending {
		round := taken[e.X.Author]
		taken[e.X.Author]++
		if round == len(rounds) {
			rounds = append(rounds, nil)
		}
		rounds[round] = append(rounds[round], e.Raw)
	}
	return slices.Concat(rounds...)
}
