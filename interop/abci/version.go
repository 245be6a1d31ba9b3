package abci

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/stm"
)

// blockVersion returns the version of the next block that this node proposes, and the newest that it
// accepts. A chain switches with the consensus rules, since older programs cannot read newer blocks.
func (a *adapter) blockVersion(tx *stm.Tx, s blocks.State) uint8 {
	if s.Version == blocks.NewestVersion {
		return blocks.NewestVersion
	}
	_, traits := a.config.Protocol.Describe()
	asked := a.config.Versions.Ready
	var running, founded uint32
	if rules := a.replica.Get(tx).Rules(tx); rules != nil {
		running = rules.Running
	}
	if s.Height == a.genesis.State.Height {
		founded = a.config.Versions.Limit(headerRules(traits))
	}
	switch {
	case running >= headerRules(traits), traits.StrictFrom == 0 && max(asked, founded) >= headerRules(traits):
		return 2
	case s.NeedsCommit(), running > 0, founded > 0, traits.Version == 0 && asked > 0:
		return 1
	}
	return 0
}

// headerRules returns the rule version that brings blocks of version 2. For a protocol that has no
// such rules, it is a number beyond the protocol's own versions.
func headerRules(traits host.Traits) uint32 {
	if traits.StrictFrom > 0 {
		return traits.StrictFrom
	}
	return max(traits.Version+1, blocks.NewestVersion)
}

// awaitsRules reports whether the founders of a chain have yet to agree on its rules. The first block
// waits for that, so that light clients can begin with it.
func (a *adapter) awaitsRules(tx *stm.Tx, s blocks.State) bool {
	if s.Height > a.genesis.State.Height {
		return false
	}
	_, traits := a.config.Protocol.Describe()
	rules := a.replica.Get(tx).Rules(tx)
	return rules != nil && rules.Running == 0 && rules.Ready >= headerRules(traits)
}
