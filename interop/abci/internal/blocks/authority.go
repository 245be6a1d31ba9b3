package blocks

import (
	"encoding/json"

	"github.com/synodkit/synod/chain"
)

const authorityParam = "authority.authority"

// authorityJSON is the section "authority" of the consensus parameters, from CometBFT 0.39 on.
type authorityJSON struct {
	Authority string `json:"authority"`
}

// authorityIn returns the authority in a genesis of CometBFT's format, or "".
func authorityIn(genesis []byte) string {
	var doc struct {
		Params struct{ Authority authorityJSON } `json:"consensus_params"`
	}
	_ = json.Unmarshal(genesis, &doc) // UnknownParams reports a section of another form
	return doc.Params.Authority.Authority
}

// chainHash covers the authority, so that nodes which disagree about it never execute each other's blocks.
func (g Genesis) chainHash() chain.Hash {
	if g.Authority == "" {
		return g.plainHash
	}
	return Digest([][]byte{g.plainHash[:], []byte(g.Authority)})
}

// WithoutAuthority returns the genesis of the chain that the same file begins if its authority is ignored.
func (g Genesis) WithoutAuthority() Genesis {
	g.IgnoredAuthority, g.Authority, g.Hash = g.Authority, "", g.plainHash
	return g
}
