package app

import (
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/stm"
)

// DAG returns the newest rounds of the protocol's DAG.
func (n *Node) DAG(tx *stm.Tx) api.DAG {
	s, _ := n.Core.Consensus(tx)
	out := api.DAG{Members: []string{}, Vertices: []api.Vertex{}}
	if len(s.DAG) == 0 {
		return out
	}
	for _, m := range s.Members {
		out.Members = append(out.Members, n.cfg.validatorName(m.ID))
	}
	index := map[chain.Hash]int{}
	for i, v := range s.DAG {
		index[v.ID] = i
	}
	for _, v := range s.DAG {
		shown := api.Vertex{Round: v.Round, Member: out.Members[v.Member], Leader: v.Leader, Height: v.Height, Parents: []int{}}
		for _, parent := range v.Parents {
			if i, ok := index[parent]; ok {
				shown.Parents = append(shown.Parents, i)
			}
		}
		out.Vertices = append(out.Vertices, shown)
	}
	slices.SortFunc(out.Members, byName)
	return out
}
