package abci

import (
	"context"
	"errors"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// dateKeys has a datedBlock by decision. It outlasts pruned blocks for the chain's evidence age.
const dateKeys = "abci/date/"

var errNoDateYet = errors.New("the block of the offence is not decided yet")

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

// dateOf returns the block that was being decided at an offence, or errNoDateYet, or store.ErrNotFound
// if the node lacks that history. An offence that names only a round gets the newest block of its epoch.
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
	if err == nil && b.From > decision {
		err = store.ErrNotFound
	}
	return b.Date, err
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

// putDate stores the date of the block that has led to s, and deletes a few that have expired.
func (n *Node) putDate(ctx context.Context, w *writer, s state) error {
	before, err := n.blocks.stateAt(s.Height - 1)
	if err != nil {
		return err
	}
	w.put(ctx, keyOf(dateKeys, s.Decision), encode(datedBlock{From: before.Decision + 1, Date: date{Height: s.Height, Time: s.Time}}))
	deleted := 0
	for e, err := range n.blocks.Scan(keyOf(dateKeys, n.datesFrom), keyOf(dateKeys, s.Decision)) {
		var b datedBlock
		if err == nil {
			err = chain.Unmarshal(e.Value, &b)
		}
		if err != nil || !s.expired(b.Date) || deleted == prunesMax {
			return err
		}
		w.batch.Delete(e.Key)
		n.datesFrom = b.From
		deleted++
	}
	return nil
}
