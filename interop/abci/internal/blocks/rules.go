package blocks

import (
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/keyring"
)

// Rules verifies blocks, votes and evidence for one chain and protocol. It is immutable.
type Rules struct {
	genesis  *Genesis
	protocol host.Protocol
}

// NewRules keeps the genesis, which must not change afterwards.
func NewRules(g *Genesis, p host.Protocol) *Rules { return &Rules{genesis: g, protocol: p} }

// Domain returns the domain of one kind of signature on this chain.
func (r *Rules) Domain(kind string) sign.Domain {
	return sign.Domain{Kind: "abci " + kind, Version: 1, Genesis: r.genesis.Hash}
}

// VerifyClaims returns the indexes of the consensus messages whose signatures are invalid.
func (r *Rules) VerifyClaims(claims []consensus.Claim) []int {
	return keyring.Verifier(r.Domain("consensus"), nil)(claims)
}
