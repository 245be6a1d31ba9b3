package app

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/stm"
)

// validatorName returns what people call a validator.
func (c *Config) validatorName(id consensus.ID) string {
	if i := slices.IndexFunc(c.Genesis.Keys, func(key []byte) bool { return string(key) == string(id) }); i >= 0 {
		return home.NodeName(i)
	}
	return fmt.Sprintf("%.4x", string(id))
}

// Validators returns the validators at the tip.
func (n *Node) Validators(tx *stm.Tx) api.Validators {
	epoch := n.Core.Epoch(tx)
	return api.Validators{Epoch: epoch.Number, Hash: epoch.SetHash(), Validators: n.named(epoch.Validators)}
}

func (n *Node) named(validators []ledger.Validator) (out []api.Validator) {
	for _, v := range validators {
		out = append(out, api.Validator{
			Name: n.cfg.validatorName(consensus.ID(v.Key[:])), Key: v.Key.String(), Address: n.app.Address(v.Key), Weight: v.Weight,
		})
	}
	return out
}

// Consensus returns the node's view of consensus.
func (n *Node) Consensus(tx *stm.Tx) api.Consensus {
	c := api.Consensus{
		Protocol: n.protocol.Name, Epoch: n.Core.Epoch(tx).Number, Height: uint64(n.Core.Tip(tx).BlockNo), Voting: n.isValidator(tx),
		Members: []api.Member{}, Missing: []string{}, Explanation: n.Core.Explain(tx), Stalled: n.Core.Stalled(tx),
		Self: n.ownName(), StartHeight: uint64(n.startedAt.BlockNo),
	}
	participation := n.Core.Participation(tx)
	c.Participation = participation.Validators
	if spare, known := participation.Spare(); known {
		c.SpareWeight = &spare
	}
	s, ok := n.Core.Consensus(tx)
	if !ok {
		for _, v := range n.Validators(tx).Validators {
			c.Members = append(c.Members, api.Member{Name: v.Name, Key: v.Key, Weight: v.Weight, Votes: []string{}})
		}
		return c
	}
	c.Round, c.Voting, c.Quorum = s.Round, s.Voting, uint64(s.Quorum)
	for i, m := range s.Members {
		name := n.cfg.validatorName(m.ID)
		c.Members = append(c.Members, api.Member{Name: name, Key: m.Key, Weight: uint64(m.Weight), Votes: append([]string{}, m.Votes...)})
		if i == s.Leader {
			c.Leader = name
		}
	}
	for _, i := range s.Missing {
		c.Missing = append(c.Missing, c.Members[i].Name)
	}
	slices.SortFunc(c.Missing, byName)
	slices.SortFunc(c.Members, func(a, b api.Member) int { return byName(a.Name, b.Name) })
	return c
}

// byName puts node9 before node10.
func byName(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) }

func (n *Node) isValidator(tx *stm.Tx) bool {
	return !n.cfg.Key.IsZero() && n.Core.Epoch(tx).WeightOf(n.cfg.Key.Public()) > 0
}
