package ledger

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
)

// Limits of an epoch.
const (
	ValidatorsMax        = 1 << 12
	WeightMax     uint64 = 1 << 59 // of all validators together
)

// ErrValidators reports an invalid validator set. The block that leads to it is invalid.
var ErrValidators = errors.New("ledger: invalid validator set")

// Validator is a key with voting weight.
type Validator struct {
	Key    sign.PublicKey
	Weight uint64
	Data   []byte // for the consensus protocol, such as further keys; opaque to the node
}

// Epoch is a period with one validator set. It is immutable.
type Epoch struct {
	Number     uint64
	Validators []Validator // in the same order on all nodes
}

// OptionalStake is a [Staked] ledger whose genesis can turn staking off.
type OptionalStake interface {
	// HasStake returns false if the validators are those of the genesis for ever.
	HasStake() bool
}

// Staked is a ledger whose state names the validators.
type Staked[S any] interface {
	// EpochAt returns the epoch of a slot, assuming that no block lies between s and that slot.
	// settled reports that no such block could change the answer. The slot is never before that of
	// the block that led to s. EpochAt runs inside transactions: it must be quick and read no disk.
	//
	// With a BFT protocol, the block after b is decided by EpochAt(state after b, slot of b).
	// A lottery protocol checks headers before it has their blocks, so it needs answers that are
	// settled well ahead, usually by one epoch.
	//
	// The initial state must give [GenesisEpoch] for slot 0, apart from Validator.Data: light
	// clients begin there.
	EpochAt(s S, slot chain.Slot) (e Epoch, settled bool)
}

// GenesisEpoch returns epoch 0 of a valid genesis: its keys, in order, with their weights.
func GenesisEpoch(g chain.Genesis) Epoch {
	e := Epoch{Validators: make([]Validator, len(g.Keys))}
	for i, key := range g.Keys {
		e.Validators[i].Weight = 1
		if i < len(g.Weights) {
			e.Validators[i].Weight = g.Weights[i]
		}
		copy(e.Validators[i].Key[:], key)
	}
	return e
}

// Validate returns an error that wraps [ErrValidators] and names the first fault of the set. A
// ledger should refuse any transaction that would lead to such a set in a later epoch.
func (e Epoch) Validate() error {
	bad := func(format string, args ...any) error {
		return fmt.Errorf("%w: epoch %d: %s", ErrValidators, e.Number, fmt.Sprintf(format, args...))
	}
	switch n := len(e.Validators); {
	case n == 0:
		return bad("the set is empty")
	case n > ValidatorsMax:
		return bad("%d validators, limit is %d", n, ValidatorsMax)
	}
	seen := make(map[sign.PublicKey]bool, len(e.Validators))
	var total uint64
	for _, v := range e.Validators {
		switch {
		case seen[v.Key]:
			return bad("duplicate key %v", v.Key)
		case v.Weight == 0:
			return bad("key %v has weight 0", v.Key)
		case v.Weight > WeightMax-total:
			return bad("weight %d of key %v overflows the total, limit is %d", v.Weight, v.Key, WeightMax)
		}
		seen[v.Key] = true
		total += v.Weight
	}
	return nil
}

// WeightOf returns the weight of a key, or 0 if it is no validator.
func (e Epoch) WeightOf(key sign.PublicKey) uint64 {
	for _, v := range e.Validators {
		if v.Key == key {
			return v.Weight
		}
	}
	return 0
}

// Total returns the weight of all validators.
func (e Epoch) Total() (total uint64) {
	for _, v := range e.Validators {
		total += v.Weight
	}
	return total
}

// SetHash returns the digest of the validators' keys and weights, whatever their order. On a BFT
// chain, a block that changes it has the new digest as the proof of its header.
func (e Epoch) SetHash() chain.Hash {
	b := []byte("synod/validators/1")
	for _, v := range slices.SortedFunc(slices.Values(e.Validators), func(a, b Validator) int { return bytes.Compare(a.Key[:], b.Key[:]) }) {
		b = binary.BigEndian.AppendUint64(append(b, v.Key[:]...), v.Weight)
	}
	return chain.HashOf(b)
}

// SameSet reports whether two epochs have the same keys with the same weights.
func (e Epoch) SameSet(other Epoch) bool {
	same := func(a, b Validator) bool { return a.Key == b.Key && a.Weight == b.Weight }
	return slices.EqualFunc(e.Validators, other.Validators, same) || e.SetHash() == other.SetHash()
}
