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

// ChainHash identifies the chain that the genesis begins with or without abci.Config.GenesisAuthority. These
// are two chains, so that nodes which disagree about the option never execute each other's blocks.
func (g Genesis) ChainHash(withAuthority bool) chain.Hash {
	if !withAuthority || g.Authority == "" {
		return g.plainHash
	}
	return Digest([][]byte{g.plainHash[:], []byte(g.Authority)})
}

// SentAuthority returns the authority for InitChain, or "". It takes abci.Config.GenesisAuthority.
func (g Genesis) SentAuthority(withAuthority bool) string {
	if !withAuthority {
		return ""
	}
	return g.Authority
}
