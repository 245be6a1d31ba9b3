package abci

import (
	"encoding/json"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/health"
)

const authorityKind health.Kind = "ignored_authority"

const authorityParam = "authority.authority"

const authorityOption = "--genesis-authority (Config.GenesisAuthority)"

// authorityJSON is the section "authority" of the consensus parameters, from CometBFT 0.39 on.
type authorityJSON struct {
	Authority string `json:"authority"`
}

// authorityIn returns the authority in a genesis of CometBFT's format, or "".
func authorityIn(genesis []byte) string {
	var doc struct {
		Params struct{ Authority authorityJSON } `json:"consensus_params"`
	}
	_ = json.Unmarshal(genesis, &doc) // unknownParams reports a section of another form
	return doc.Params.Authority.Authority
}

// chainHash identifies the chain that the genesis begins with or without Config.GenesisAuthority. These
// are two chains, so that nodes which disagree about the option never execute each other's blocks.
func (g genesis) chainHash(withAuthority bool) chain.Hash {
	if !withAuthority || g.authority == "" {
		return g.plainHash
	}
	return digest([][]byte{g.plainHash[:], []byte(g.authority)})
}

// sentAuthority returns the authority for InitChain, or "". It takes Config.GenesisAuthority.
func (g genesis) sentAuthority(withAuthority bool) string {
	if !withAuthority {
		return ""
	}
	return g.authority
}

// check refuses a store of another format, protocol or chain.
func (i *storeIdentity) check(stored string) error {
	const startOver = "if the first start was the mistake and this node has no block yet, empty its store and restart the application"
	switch stored {
	case i.text():
		return nil
	case i.textOf(i.genesis.chainHash(true)):
		return fmt.Errorf("%w: the stored chain began with %s, which this node lacks; %s", ErrConfig, authorityOption, startOver)
	case i.textOf(i.genesis.chainHash(false)):
		return fmt.Errorf("%w: the stored chain began without %s; remove that option, and set the authority by a change of parameters; %s",
			ErrConfig, authorityOption, startOver)
	}
	return fmt.Errorf("%w: the store has %s; this node has %s", ErrConfig, stored, i.text())
}

// checkAuthority returns a warning if the application does not get the authority of the genesis.
func (m *monitor) checkAuthority() health.Condition {
	if m.genesis.sentAuthority(m.config.GenesisAuthority) == m.genesis.authority {
		return health.Condition{}
	}
	return health.Condition{
		Kind: authorityKind, Warning: true,
		Cause: fmt.Sprintf("the genesis sets the authority %.300q, which the application gets only with %s", m.genesis.authority, authorityOption),
		Remedy: "for a new chain, start all nodes with that option and empty stores; " +
			"for one that began without it, set the authority by a change of parameters and delete it from the genesis",
	}
}
