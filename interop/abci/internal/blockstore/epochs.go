package blockstore

import (
	"context"
	"errors"
	"slices"

	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/store"
)

// wholeEpochEvery is the distance between the epochs that are stored whole. Earlier releases have stored all so.
const wholeEpochEvery = 256

// PutEpoch stores an epoch, given the validators of the one before.
func (w *Writer) PutEpoch(ctx context.Context, number uint64, e blocks.Epoch, before blocks.Validators) {
	if number%wholeEpochEvery == 0 {
		w.Put(ctx, KeyOf(EpochKeys, number), blocks.Encode(e))
	} else {
		w.Put(ctx, KeyOf(changeKeys, number), blocks.Encode(e.ChangeFrom(before)))
	}
}

// LoadEpoch reads an epoch in either form, given the validators of the one before.
func (bs Store) LoadEpoch(number uint64, before blocks.Validators) (blocks.Epoch, error) {
	c, err := Load[blocks.EpochChange](bs, KeyOf(changeKeys, number))
	if errors.Is(err, store.ErrNotFound) {
		return Load[blocks.Epoch](bs, KeyOf(EpochKeys, number))
	}
	return c.ApplyTo(before), err
}

// EpochsDownFrom returns an epoch and those before it, down to the nearest one that is always stored whole.
func (bs Store) EpochsDownFrom(last uint64) (all []blocks.Epoch, err error) {
	var e blocks.Epoch
	for number := last - last%wholeEpochEvery; number <= last; number++ {
		if e, err = bs.LoadEpoch(number, e.Validators); err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	slices.Reverse(all)
	return all, nil
}
