package blockstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/store"
)

// ChargeAt returns the charge for an offence at a block. It needs only records that outlast pruning.
func (bs Store) ChargeAt(s blocks.State, key sign.PublicKey, height int64) (blocks.Charge, error) {
	if height > s.Height {
		return blocks.Charge{}, ErrNoDateYet
	}
	after, err := bisect(s.Decision+1, func(decision uint64) (bool, error) {
		b, err := bs.datedFrom(decision)
		if errors.Is(err, ErrNoDateYet) {
			return true, nil
		}
		return b.Date.Height > height, err
	})
	if err != nil {
		return blocks.Charge{}, err
	}
	c := blocks.Charge{Key: key, Decision: after - 1}
	b, err := Load[blocks.DatedBlock](bs, KeyOf(DateKeys, c.Decision))
	if errors.Is(err, store.ErrNotFound) || err == nil && b.Date.Height != height {
		return c, errDateLost
	} else if err != nil {
		return c, err
	}
	after, err = bisect(s.Epoch+1, func(number uint64) (bool, error) {
		e, err := bs.LoadEpoch(number, nil)
		return e.First > c.Decision, err
	})
	c.Epoch = after - 1
	return c, err
}

// bisect is sort.Search with a test that can fail.
func bisect(end uint64, holds func(uint64) (bool, error)) (low uint64, _ error) {
	for low < end {
		middle := low + (end-low)/2
		switch found, err := holds(middle); {
		case err != nil:
			return 0, err
		case found:
			end = middle
		default:
			low = middle + 1
		}
	}
	return low, nil
}

// DateKeys has a DatedBlock by decision, for blocks of version 2. Every node has those that have not
// expired, also after pruning and state sync, so that all judge evidence alike.
const DateKeys = "abci/date/"

var (
	ErrNoDateYet = errors.New("the block of the offence is not decided yet")
	errDateLost  = fmt.Errorf("%w: its block has expired, or is older than version 2", blocks.ErrStaleEvidence)
)

// DateOf returns the block that was being decided at an offence, ErrNoDateYet or errDateLost. An offence
// that names only a round gets the newest block of its epoch.
func (bs Store) DateOf(s blocks.State, c blocks.Charge) (blocks.Date, error) {
	if c.Epoch > s.Epoch {
		return blocks.Date{}, ErrNoDateYet
	}
	if c.Epoch == s.Epoch && c.Decision == 0 {
		return blocks.Date{Height: s.Height, Time: s.Time}, nil
	}
	epochs, err := bs.EpochsDownFrom(c.Epoch)
	if err != nil {
		return blocks.Date{}, err
	}
	decision := max(c.Decision, epochs[0].First)
	if c.Epoch < s.Epoch {
		next, err := bs.LoadEpoch(c.Epoch+1, epochs[0].Validators)
		if err != nil {
			return blocks.Date{}, err
		}
		if c.Decision == 0 || decision >= next.First {
			decision = next.First - 1
		}
	}
	if decision > s.Extra.Dated.Decision { // an abandoned state sync may have stored later dates
		return blocks.Date{}, ErrNoDateYet
	}
	b, err := bs.datedFrom(decision)
	if err == nil && b.From > decision {
		err = errDateLost
	}
	return b.Date, err
}

// CheckDate refuses evidence whose position or date is not the chain's.
func (bs Store) CheckDate(s blocks.State, v blocks.DoubleVote) error {
	stated := blocks.Date{Height: v.Offence.Height, Time: v.Offence.Time}
	own, err := bs.DateOf(s, v.Charge)
	position := v.Charge
	if err == nil && own == stated && v.Headers {
		position, err = bs.ChargeAt(s, v.Charge.Key, stated.Height)
	}
	switch {
	case err == nil && own == stated && position == v.Charge:
		return nil
	case err == nil, errors.Is(err, errDateLost), errors.Is(err, ErrNoDateYet):
		return fmt.Errorf("%w: decision %d of epoch %d is not block %d at %v",
			blocks.ErrFalseEvidence, v.Charge.Decision, v.Charge.Epoch, stated.Height, blocks.TimeOf(stated.Time))
	}
	return fmt.Errorf("%w: %w", host.ErrLocal, err)
}

// datedFrom returns the first dated block from a decision on, or ErrNoDateYet.
func (bs Store) datedFrom(decision uint64) (b blocks.DatedBlock, _ error) {
	for e, err := range bs.Scan(KeyOf(DateKeys, decision), KeyOf(DateKeys, ^uint64(0))) {
		if err == nil {
			err = chain.Unmarshal(e.Value, &b)
		}
		return b, err
	}
	return b, ErrNoDateYet
}

// PutDate records a block's date.
func (w *Writer) PutDate(ctx context.Context, b blocks.DatedBlock) {
	w.Put(ctx, KeyOf(DateKeys, b.Decision), blocks.Encode(b))
}
