package assure

import (
	"math/rand/v2"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// modelWeights draws weights for a model. Its faulty members get as much as the protocol tolerates,
// and no member has a quorum alone. It returns the model's own weights if it finds no others.
func modelWeights(random *rand.Rand, shape uint64, m host.Model[anyState], traits host.Traits) []consensus.Weight {
	shapes := []func() uint64{
		func() uint64 { return 1 + random.Uint64N(2) },      // small, so that rounding matters
		func() uint64 { return 1 << random.IntN(7) },        // skewed
		func() uint64 { return 1 + random.Uint64N(4) },      // small again
		func() uint64 { return 1 + 1000*random.Uint64N(2) }, // some are tiny
		func() uint64 {
			return uint64(consensus.WeightMax)/3*2/uint64(m.Members-len(m.Faulty)) - 1 - random.Uint64N(4)
		}, // near the limit
	}
	const attempts = 100
	for range attempts {
		weights, correct := make([]consensus.Weight, m.Members), consensus.Weight(0)
		for i := range weights {
			if !slices.Contains(m.Faulty, rule.Peer(i)) {
				weights[i] = consensus.Weight(shapes[shape%uint64(len(shapes))]())
				correct += weights[i]
			}
		}
		total, left := correct, toleratedBeside(correct, traits)
		for i, p := range m.Faulty {
			weights[p] = left / consensus.Weight(len(m.Faulty)-i)
			total, left = total+weights[p], left-weights[p]
		}
		if least, most := slices.Min(weights), slices.Max(weights); least > 0 && least < most && most < traits.Quorum(total) {
			return weights
		}
	}
	return m.Weights
}

// toleratedBeside returns the greatest faulty weight that is no witness and leaves the correct a quorum.
func toleratedBeside(correct consensus.Weight, traits host.Traits) (faulty consensus.Weight) {
	for step := consensus.WeightMax; step > 0; step /= 2 {
		total := correct + faulty + step
		if total <= consensus.WeightMax && traits.Quorum(total) <= correct && faulty+step < traits.WitnessWeight(total) {
			faulty += step
		}
	}
	return faulty
}

// hasLightMember reports whether a member has less than a quarter of the mean weight. Progress may need
// it to lead, as in the Tendermint paper if it alone holds a lock and every correct vote is needed.
func hasLightMember(weights []consensus.Weight) bool {
	var total consensus.Weight
	for _, weight := range weights {
		total += weight
	}
	return total > 0 && slices.Min(weights) < total/consensus.Weight(4*len(weights))
}
