package signing

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
)

// Votes returns the domain of a protocol's messages.
func Votes(protocol string, genesis chain.Hash) sign.Domain {
	return sign.Domain{Kind: protocol, Version: 1, Genesis: genesis}
}

// Attestations returns the domain in which a member of a log protocol or a DAG signs a committed
// block.
func Attestations(genesis chain.Hash) sign.Domain {
	return sign.Domain{Kind: "committed block", Version: 1, Genesis: genesis}
}

// Members converts validators, in order. It returns nil for none.
func Members(validators []ledger.Validator) (members []consensus.Member) {
	for _, v := range validators {
		members = append(members, consensus.Member{ID: consensus.ID(v.Key[:]), Weight: consensus.Weight(v.Weight)})
	}
	return members
}
