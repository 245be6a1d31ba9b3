package blocks

import (
	"fmt"

	"github.com/synodkit/synod/chain"
)

// A chain has the version of its last block, and never goes back. A block of version 1 has a
// LastCommit. One of version 2 also has a BlockExtra, and is hashed and signed as CometBFT's header.
const NewestVersion = 2

// BlockExtra has the fields that version 2 adds to a block.
type BlockExtra struct {
	_ struct{} `cbor:",toarray"`

	DoubleVotes []DoubleVote
	AppVersion  uint64 // see withAppVersion
	Era         uint64 // the proposer's
}

// StateExtra has the fields that version 2 adds to a state.
type StateExtra struct {
	_       struct{}   `cbor:",toarray"`
	Payload chain.Hash // see BlockID
	Era     uint64     // the highest that a block has stated
	EraTime int64      // see withEraOf
	Dated   DatedBlock // the last block
	Expiry  Date       // see State.expiry

	Convictions []Charge // the last reported double vote of each offender, oldest first
}

// Version returns the version that the fields of the block imply.
func (b Block) Version() uint8 {
	switch {
	case b.Extra != nil:
		return 2
	case b.Commit != nil:
		return 1
	}
	return 0
}

// NeedsCommit reports whether the next block is invalid without a LastCommit.
func (s State) NeedsCommit() bool { return s.Version > 0 || s.ExtendsVotes(s.Height) }

func (s State) checkVersion(b Block) error {
	if b.Version() < s.Version {
		return fmt.Errorf("the block has version %d, and the chain %d", b.Version(), s.Version)
	}
	if b.Extra != nil && b.Commit == nil {
		return errNoCommit
	}
	return nil
}
