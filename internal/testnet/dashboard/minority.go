package dashboard

import (
	"slices"

	"github.com/synodkit/synod/internal/testnet/api"
)

// minority returns validators, from the last on, without which the running ones keep a quorum and
// more than half of the stake. It is empty if the network can spare none.
func minority(nodes []nodeState) []int {
	var view api.Consensus
	for _, n := range slices.SortedStableFunc(slices.Values(nodes), bestFirst) {
		if view.Quorum == 0 && len(n.Consensus.Members) > 0 { // a full node may not know the quorum
			view = n.Consensus
		}
	}
	var total, rest uint64
	weights := make([]uint64, len(nodes))
	for _, m := range view.Members {
		total += m.Weight
		if i := slices.IndexFunc(nodes, func(n nodeState) bool { return n.State == Running && n.Consensus.Self == m.Name }); i >= 0 {
			weights[i], rest = m.Weight, rest+m.Weight
		}
	}
	cut := []int{}
	for i, weight := range slices.Backward(weights) {
		if weight > 0 && rest-weight >= max(view.Quorum, total/2+1) {
			cut, rest = append(cut, i), rest-weight
		}
	}
	slices.Reverse(cut)
	return cut
}
