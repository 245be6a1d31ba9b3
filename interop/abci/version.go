package abci

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/stm"
)

// A chain has the version of its last block, and never goes back. A block of version 1 has a
// lastCommit. One of version 2 also has a blockExtra, and is hashed and signed as CometBFT's header.
const newestVersion = 2

// blockExtra has the fields that version 2 adds to a block.
type blockExtra struct {
	_ struct{} `cbor:",toarray"`

	DoubleVotes []doubleVote
	AppVersion  uint64 // see withAppVersion
	Era         uint64 // the proposer's
}

// stateExtra has the fields that version 2 adds to a state.
type stateExtra struct {
	_       struct{}   `cbor:",toarray"`
	Payload chain.Hash // see blockID
	Era     uint64     // the highest that a block has stated
	EraTime int64      // see withEraOf
	Dated   datedBlock // the last block
	Expiry  date       // see state.expiry

	Convictions []charge // the last reported double vote of each offender, oldest first
}

func (b block) version() uint8 {
	switch {
	case b.Extra != nil:
		return 2
	case b.Commit != nil:
		return 1
	}
	return 0
}

// needsCommit reports whether the next block is invalid without a lastCommit.
func (s state) needsCommit() bool { return s.Version > 0 || s.extendsVotes(s.Height) }

func (s state) checkVersion(b block) error {
	if b.version() < s.Version {
		return fmt.Errorf("the block has version %d, and the chain %d", b.version(), s.Version)
	}
	if b.Extra != nil && b.Commit == nil {
		return errNoCommit
	}
	return nil
}

// blockVersion returns the version of the next block that this node proposes, and the newest that it
// accepts. A chain switches with the consensus rules, since older programs cannot read newer blocks.
func (a *adapter) blockVersion(tx *stm.Tx, s state) uint8 {
	if s.Version == newestVersion {
		return newestVersion
	}
	_, traits := a.config.Protocol.Describe()
	asked := a.config.Versions.Ready
	var running, founded uint32
	if rules := a.replica.Get(tx).Rules(tx); rules != nil {
		running = rules.Running
	}
	if s.Height == a.genesis.state.Height {
		founded = a.config.Versions.Limit(headerRules(traits))
	}
	switch {
	case running >= headerRules(traits), traits.StrictFrom == 0 && max(asked, founded) >= headerRules(traits):
		return 2
	case s.needsCommit(), running > 0, founded > 0, traits.Version == 0 && asked > 0:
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
	return max(traits.Version+1, newestVersion)
}

// awaitsRules reports whether the founders of a chain have yet to agree on its rules. The first block
// waits for that, so that light clients can begin with it.
func (a *adapter) awaitsRules(tx *stm.Tx, s state) bool {
	if s.Height > a.genesis.state.Height {
		return false
	}
	_, traits := a.config.Protocol.Describe()
	rules := a.replica.Get(tx).Rules(tx)
	return rules != nil && rules.Running == 0 && rules.Ready >= headerRules(traits)
}

// hostVersions returns Config.Versions without a request that only the blocks can follow. It refuses
// what Config.Requires names and an existing chain lacks.
func (c *Config) hostVersions(tip state) (host.VersionConfig, error) {
	versions := c.Versions
	_, traits := c.Protocol.Describe()
	required := func(name string) bool { return len(tip.Last) > 0 && slices.Contains(c.Requires, name) }
	if tip.Version == 0 && versions.Ready == 0 && required("commit_votes") {
		return versions, fmt.Errorf("%w: commit_votes, until the chain switches to rule version 1", ErrUnsupported)
	}
	if tip.Version < 2 && versions.Ready < headerRules(traits) && required("commit") {
		return versions, fmt.Errorf("%w: commit, until the chain switches to rule version %d", ErrUnsupported, headerRules(traits))
	}
	if versions.Ready <= headerRules(traits) {
		versions.Ready = min(versions.Ready, traits.Version)
	}
	return versions, nil
}
