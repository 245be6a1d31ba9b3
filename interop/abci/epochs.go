package abci

import (
	"context"
	"errors"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/store"
)

// wholeEpochEvery is the distance between the epochs that are stored whole. Earlier releases have stored all so.
const wholeEpochEvery = 256

// epochChange is an epoch as its difference from a neighbour: in the store from the one before, and
// in state sync from the one after.
type epochChange struct {
	_        struct{} `cbor:",toarray"`
	First    uint64
	Updates  []validator // power 0 removes
	Previous chain.Hash
}

func powersOf(all []validator) map[sign.PublicKey]int64 {
	powers := make(map[sign.PublicKey]int64, len(all))
	for _, v := range all {
		powers[v.Key] = v.Power
	}
	return powers
}

func (e epoch) changeFrom(neighbour validators) epochChange {
	c := epochChange{First: e.First, Previous: e.Previous}
	left := powersOf(neighbour)
	for _, v := range e.Validators {
		if left[v.Key] != v.Power {
			c.Updates = append(c.Updates, v)
		}
		delete(left, v.Key)
	}
	for _, v := range neighbour {
		if _, removed := left[v.Key]; removed {
			c.Updates = append(c.Updates, validator{Key: v.Key})
		}
	}
	return c
}

// applyTo is the inverse of changeFrom. It checks nothing.
func (c epochChange) applyTo(neighbour validators) epoch {
	updates := powersOf(c.Updates)
	set := slices.DeleteFunc(slices.Clone(neighbour), func(v validator) bool {
		_, updated := updates[v.Key]
		return updated
	})
	for _, v := range c.Updates {
		if v.Power > 0 {
			i, _ := slices.BinarySearchFunc(set, v, compareValidators)
			set = slices.Insert(set, i, v)
		}
	}
	return epoch{First: c.First, Validators: set, Previous: c.Previous}
}

// putEpoch stores an epoch, given the validators of the one before.
func (w *writer) putEpoch(ctx context.Context, number uint64, e epoch, before validators) {
	if number%wholeEpochEvery == 0 {
		w.put(ctx, keyOf(epochKeys, number), encode(e))
	} else {
		w.put(ctx, keyOf(changeKeys, number), encode(e.changeFrom(before)))
	}
}

// loadEpoch reads an epoch in either form, given the validators of the one before.
func (bs blockStore) loadEpoch(number uint64, before validators) (epoch, error) {
	c, err := load[epochChange](bs, keyOf(changeKeys, number))
	if errors.Is(err, store.ErrNotFound) {
		return load[epoch](bs, keyOf(epochKeys, number))
	}
	return c.applyTo(before), err
}

// epochsDownFrom returns an epoch and those before it, down to the nearest one that is always stored whole.
func (bs blockStore) epochsDownFrom(last uint64) (all []epoch, err error) {
	var e epoch
	for number := last - last%wholeEpochEvery; number <= last; number++ {
		if e, err = bs.loadEpoch(number, e.Validators); err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	slices.Reverse(all)
	return all, nil
}

// listEpochs answers askEpochs.
func (srv *syncServer) listEpochs(number uint64) ([]byte, error) {
	epochs, err := srv.blocks.epochsDownFrom(number)
	var count int
	for size := 0; count < len(epochs) && size < epochPageSize; count++ {
		size += len(epochs[count].Validators)
	}
	return encode(epochs[:count]), err
}

// listEpochChanges answers askEpochChanges.
func (srv *syncServer) listEpochChanges(number uint64) ([]byte, error) {
	epochs, err := srv.blocks.epochsDownFrom(number)
	if err != nil {
		return nil, err
	}
	later, err := srv.blocks.loadEpoch(number+1, epochs[0].Validators)
	if err != nil {
		return nil, err
	}
	var page []epochChange
	var size int
	for _, e := range epochs {
		if size >= epochPageSize {
			break
		}
		c := e.changeFrom(later.Validators)
		page = append(page, c)
		size += len(c.Updates)
		later = e
	}
	return encode(page), nil
}
