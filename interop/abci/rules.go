package abci

import (
	"errors"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
)

// rules verifies blocks, votes and evidence for one chain and protocol. It is immutable.
type rules struct {
	genesis  *genesis
	protocol host.Protocol
}

// newRules keeps the genesis, which must not change afterwards.
func newRules(g *genesis, p host.Protocol) *rules { return &rules{genesis: g, protocol: p} }

// domain returns the domain of one kind of signature on this chain.
func (r *rules) domain(kind string) sign.Domain {
	return sign.Domain{Kind: "abci " + kind, Version: 1, Genesis: r.genesis.hash}
}

// verifyClaims returns the indexes of the consensus messages whose signatures are invalid.
func (r *rules) verifyClaims(claims []consensus.Claim) []int {
	var batch sign.Batch
	domain := r.domain("consensus")
	for _, c := range claims {
		key, err := sign.ParsePublicKey([]byte(c.Author))
		if err != nil {
			c.Signature = nil
		}
		batch.Add(domain, key, c.Content, c.Signature)
	}
	if bad, ok := errors.AsType[*sign.BatchError](batch.Verify()); ok {
		return bad.Bad
	}
	return nil
}
