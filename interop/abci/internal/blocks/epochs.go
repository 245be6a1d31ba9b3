package blocks

import (
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
)

// EpochChange is an epoch as its difference from a neighbour: in the store from the one before, and
// in state sync from the one after.
type EpochChange struct {
	_        struct{} `cbor:",toarray"`
	First    uint64
	Updates  []Validator // power 0 removes
	Previous chain.Hash
}

func powersOf(all []Validator) map[sign.PublicKey]int64 {
	powers := make(map[sign.PublicKey]int64, len(all))
	for _, v := range all {
		powers[v.Key] = v.Power
	}
	return powers
}

// ChangeFrom returns the epoch as its difference from the validators of a neighbour.
func (e Epoch) ChangeFrom(neighbour Validators) EpochChange {
	c := EpochChange{First: e.First, Previous: e.Previous}
	left := powersOf(neighbour)
	for _, v := range e.Validators {
		if left[v.Key] != v.Power {
			c.Updates = append(c.Updates, v)
		}
		delete(left, v.Key)
	}
	for _, v := range neighbour {
		if _, removed := left[v.Key]; removed {
			c.Updates = append(c.Updates, Validator{Key: v.Key})
		}
	}
	return c
}

// ApplyTo is the inverse of ChangeFrom. It checks nothing.
func (c EpochChange) ApplyTo(neighbour Validators) Epoch {
	updates := powersOf(c.Updates)
	set := slices.DeleteFunc(slices.Clone(neighbour), func(v Validator) bool {
		_, updated := updates[v.Key]
		return updated
	})
	for _, v := range c.Updates {
		if v.Power > 0 {
			i, _ := slices.BinarySearchFunc(set, v, compareValidators)
			set = slices.Insert(set, i, v)
		}
	}
	return Epoch{First: c.First, Validators: set, Previous: c.Previous}
}

// Hosted returns the epoch in the form of package host.
func (e Epoch) Hosted(number uint64) (host.Validators, error) {
	members, err := consensus.NewSet(e.Validators.Members()...)
	return host.Validators{Epoch: number, First: e.First, Members: members}, err
}
