package abci

import (
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// A chain is at version 1 from its first block with a lastCommit on, and all later blocks need one.
// Blocks and states of version 0 lack their last field, so that their bytes and hashes stay the same.

// needsCommit reports whether the next block is invalid without a lastCommit.
func (s state) needsCommit() bool { return s.Version > 0 || s.extendsVotes(s.Height) }

// usesCommit reports whether this node proposes and accepts a next block of version 1. An existing
// chain switches with the consensus rules, since older programs cannot read such a block.
func (n *Node) usesCommit(tx *stm.Tx, s state) bool {
	versions := n.config.Versions
	if s.needsCommit() || s.Height == n.genesis.state.Height && versions.Limit(1) == 1 {
		return true
	}
	if _, traits := n.config.Protocol.Describe(); traits.Version == 0 {
		return versions.Ready > 0
	}
	rules := n.replica.Get(tx).Rules(tx)
	return rules != nil && rules.Running > 0
}

const (
	cborZero, cborNull, cborArray = 0x00, 0xf6, 0x80

	blockFieldsV0, stateFieldsV0 = 6, 15
)

// dropLast removes the last element, which has one byte, from a short CBOR array in place.
func dropLast(array []byte) []byte {
	array[0]--
	return array[:len(array)-1]
}

// restoreLast undoes dropLast if the array has so many elements.
func restoreLast(array []byte, elements, last byte) []byte {
	if len(array) == 0 || array[0] != cborArray+elements {
		return array
	}
	return slices.Concat([]byte{array[0] + 1}, array[1:], []byte{last})
}

// stateFields is a state without the methods below.
type stateFields state

func (s state) MarshalCBOR() ([]byte, error) {
	raw, err := chain.Marshal(stateFields(s))
	if err == nil && s.Version == 0 {
		raw = dropLast(raw)
	}
	return raw, err
}

func (s *state) UnmarshalCBOR(raw []byte) error {
	return chain.Unmarshal(restoreLast(raw, stateFieldsV0, cborZero), (*stateFields)(s))
}

// blockFields is a block without the methods below.
type blockFields block

func (b block) MarshalCBOR() ([]byte, error) {
	raw, err := chain.Marshal(blockFields(b))
	if err == nil && b.Commit == nil {
		raw = dropLast(raw)
	}
	return raw, err
}

func (b *block) UnmarshalCBOR(raw []byte) error {
	return chain.Unmarshal(restoreLast(raw, blockFieldsV0, cborNull), (*blockFields)(b))
}
