package abci

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
)

// dateKeys has a datedBlock by decision. It outlasts pruned blocks for the chain's evidence age.
const dateKeys = "abci/date/"

var (
	errNoDateYet = errors.New("the block of the offence is not decided yet")
	errDateLost  = fmt.Errorf("%w: its block has expired, or is older than this node's history", errStaleEvidence)
)

// date is the height and time of a block.
type date struct {
	_            struct{} `cbor:",toarray"`
	Height, Time int64
}

// datedBlock is a date with the first decision after the block before, by which gaps are noticed.
type datedBlock struct {
	_    struct{} `cbor:",toarray"`
	From uint64
	Date date
}

// expired follows CometBFT: evidence must exceed both ages.
func (s state) expired(at date) bool {
	limits := s.params().Evidence
	return s.Height-at.Height > limits.MaxAgeNumBlocks && at.Time < s.Time-int64(limits.MaxAgeDuration)
}

// dateOf returns the block that was being decided at an offence, or errNoDateYet. With errDateLost it returns
// the latest date that the offence can have. One that names only a round gets the newest block of its epoch.
func (bs blockStore) dateOf(s state, c charge) (date, error) {
	if c.Epoch > s.Epoch {
		return date{}, errNoDateYet
	}
	if c.Epoch == s.Epoch && c.Decision == 0 {
		return date{Height: s.Height, Time: s.Time}, nil
	}
	epochs, err := bs.epochsDownFrom(c.Epoch)
	if err != nil {
		return date{}, err
	}
	decision := max(c.Decision, epochs[0].First)
	if c.Epoch < s.Epoch {
		next, err := bs.loadEpoch(c.Epoch+1, epochs[0].Validators)
		if err != nil {
			return date{}, err
		}
		if c.Decision == 0 || decision >= next.First {
			decision = next.First - 1
		}
	}
	b, err := bs.datedFrom(decision)
	if errors.Is(err, errNoDateYet) { // state sync and earlier releases store a block without its date
		last, err := bs.stateAt(s.Height)
		if err != nil {
			return date{}, err
		}
		if decision <= last.Decision {
			return date{Height: s.Height, Time: s.Time}, errDateLost
		}
	}
	if err == nil && b.From > decision {
		err = errDateLost
	}
	return b.Date, err
}

// checkDate refuses evidence whose position or date contradicts this node's history. It returns false if
// that history does not reach back far enough to tell.
func (bs blockStore) checkDate(s state, v doubleVote) (known bool, _ error) {
	stated := date{Height: v.Offence.Height, Time: v.Offence.Time}
	own, err := bs.dateOf(s, v.Charge)
	position := v.Charge
	if err == nil && own == stated && v.Headers {
		position, err = bs.chargeAt(s, v.Charge.Key, stated.Height)
	}
	lost := errors.Is(err, errDateLost)
	switch {
	case err == nil && own == stated && position == v.Charge:
		return true, nil
	case lost && stated.Height <= own.Height && stated.Time <= own.Time:
		return false, nil
	case err == nil, lost, errors.Is(err, errNoDateYet):
		return false, fmt.Errorf("%w: decision %d of epoch %d is not block %d at %v",
			errFalseEvidence, v.Charge.Decision, v.Charge.Epoch, stated.Height, timeOf(stated.Time))
	}
	return false, fmt.Errorf("%w: %w", host.ErrLocal, err)
}

// datedFrom returns the first dated block from a decision on, or errNoDateYet.
func (bs blockStore) datedFrom(decision uint64) (b datedBlock, _ error) {
	for e, err := range bs.Scan(keyOf(dateKeys, decision), keyOf(dateKeys, ^uint64(0))) {
		if err == nil {
			err = chain.Unmarshal(e.Value, &b)
		}
		return b, err
	}
	return b, errNoDateYet
}

// putDate stores the date of the block that has led to s, and deletes a few that have expired. The
// newest of those stays, to show that all earlier offences have expired too.
func (n *Node) putDate(ctx context.Context, w *writer, s state) error {
	before, err := n.blocks.stateAt(s.Height - 1)
	if err != nil {
		return err
	}
	w.put(ctx, keyOf(dateKeys, s.Decision), encode(datedBlock{From: before.Decision + 1, Date: date{Height: s.Height, Time: s.Time}}))
	deleted := 0
	var older []byte
	for e, err := range n.blocks.Scan(keyOf(dateKeys, n.datesFrom), keyOf(dateKeys, s.Decision)) {
		var b datedBlock
		if err == nil {
			err = chain.Unmarshal(e.Value, &b)
		}
		if err != nil || !s.expired(b.Date) || deleted == prunesMax {
			return err
		}
		if older != nil {
			w.batch.Delete(older)
			deleted++
		}
		older = slices.Clone(e.Key)
		n.datesFrom = b.From
	}
	return nil
}
