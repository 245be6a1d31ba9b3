package signing

import (
	"errors"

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

// Verifier checks claims whose authors' IDs are their keys.
func Verifier(d sign.Domain) consensus.Verifier {
	return func(claims []consensus.Claim) []int {
		var b sign.Batch
		for _, c := range claims {
			key, err := sign.ParsePublicKey([]byte(c.Author))
			if err != nil {
				c.Signature = nil // anybody can sign for the zero key
			}
			b.Add(d, key, c.Content, c.Signature)
		}
		var bad *sign.BatchError
		if errors.As(b.Verify(), &bad) {
			return bad.Bad
		}
		return nil
	}
}

// Members converts validators, in order. It returns nil for none.
func Members(validators []ledger.Validator) (members []consensus.Member) {
	for _, v := range validators {
		members = append(members, consensus.Member{ID: consensus.ID(v.Key[:]), Weight: consensus.Weight(v.Weight)})
	}
	return members
}
