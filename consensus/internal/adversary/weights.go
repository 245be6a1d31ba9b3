package adversary

import (
	"math/rand/v2"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/harness/campaign"
)

// Tolerated returns the most Byzantine weight under which a protocol claims to be safe and live.
func Tolerated(t host.Traits, total consensus.Weight) consensus.Weight {
	if !t.Byzantine {
		return 0
	}
	return min(t.WitnessWeight(total)-1, total-min(t.Quorum(total), total))
}

// insufficient returns the most weight that two groups can each have without sharing a correct member.
func insufficient(t host.Traits, total consensus.Weight) consensus.Weight {
	return (total + Tolerated(t, total)) / 2
}

// smallestSize returns the least number of equal members that tolerates a fault, or 4 if that is large.
func smallestSize(t host.Traits) int {
	for n := consensus.Weight(3); n <= 16; n++ {
		if t.Quorum(n) < n && (!t.Byzantine || Tolerated(t, n) > 0) {
			return int(n)
		}
	}
	return 4
}

func equal(members int) []consensus.Weight { return slices.Repeat([]consensus.Weight{1}, members) }

// totalOf returns a small, a medium or nearly the largest total. Consecutive numbers give every remainder.
func totalOf(number uint64) consensus.Weight {
	return [...]consensus.Weight{12, 300, consensus.WeightMax - 5}[number/6%3] + consensus.Weight(number%6)
}

// divide shares a weight among at most so many members: evenly, by halves, or with all but one tiny.
func divide(r *rand.Rand, weight consensus.Weight, members int) (weights []consensus.Weight) {
	shape := r.IntN(3)
	for left := min(consensus.Weight(members), weight); left > 0; left-- {
		w := weight - (left - 1)
		if left > 1 {
			w = min(w, [...]consensus.Weight{weight / left, weight / 2, w}[shape])
		}
		weights, weight = append(weights, w), weight-w
	}
	return weights
}

// shuffle numbers the members of some groups at random. It returns their weights, and each group.
func shuffle(r *rand.Rand, groups ...[]consensus.Weight) ([]consensus.Weight, []campaign.Set) {
	weights, sets := slices.Concat(groups...), make([]campaign.Set, len(groups))
	order := r.Perm(len(weights))
	for i, group := range groups {
		for _, w := range group {
			weights[order[0]], sets[i], order = w, sets[i]|1<<order[0], order[1:]
		}
	}
	return weights, sets
}

// DrawWeights returns the weights of two or more members. The first has as much as may fail.
func DrawWeights(r *rand.Rand, t host.Traits, members int) []consensus.Weight {
	return drawWeights(r, t, members, totalOf(r.Uint64()))
}

func drawWeights(r *rand.Rand, t host.Traits, members int, total consensus.Weight) []consensus.Weight {
	total = max(total, 3*consensus.Weight(members))
	first := Tolerated(t, total)
	if first == 0 {
		first = max(total-min(t.Quorum(total), total), 1)
	}
	others, _ := shuffle(r, divide(r, total-first, members-1))
	return append([]consensus.Weight{first}, others...)
}
