package abci

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/store"
)

// dateKeys has a datedBlock by decision, for blocks of version 2. Every node has those that have not
// expired, also after pruning and state sync, so that all judge evidence alike.
const dateKeys = "abci/date/"

var (
	errNoDateYet = errors.New("the block of the offence is not decided yet")
	errDateLost  = fmt.Errorf("%w: its block has expired, or is older than version 2", errStaleEvidence)
)

// date is the height and time of a block.
type date struct {
	_            struct{} `cbor:",toarray"`
	Height, Time int64
}

// datedBlock is a link in the hash chain of dates.
type datedBlock struct {
	_              struct{} `cbor:",toarray"`
	From, Decision uint64   // those of the fillers before the block, and its own
	Date           date
	Previous       chain.Hash // zero for the first
}

// withDateOf returns the stateExtra after a block of version 2.
func (s state) withDateOf(b block) stateExtra {
	e := s.Extra
	e.Expiry = s.expiry()
	e.Dated = datedBlock{From: s.Extra.Dated.Decision + 1, Decision: s.Decision, Date: date{Height: b.Height, Time: b.Time}}
	if s.Version >= 2 {
		e.Dated.Previous = digest(s.Extra.Dated)
	} else if len(s.Last) > 0 { // earlier decisions may be blocks
		e.Dated.From = s.Decision
	}
	return e
}

// expiry returns the least height and time of valid evidence. Raising an age revives none, since nodes
// may have deleted its date.
func (s state) expiry() date {
	limits := s.params().Evidence
	return date{
		Height: max(s.Extra.Expiry.Height, s.Height-limits.MaxAgeNumBlocks),
		Time:   max(s.Extra.Expiry.Time, s.Time-int64(limits.MaxAgeDuration)),
	}
}

// expired follows CometBFT: evidence must exceed both ages.
func (s state) expired(at date) bool {
	least := s.expiry()
	return at.Height < least.Height && at.Time < least.Time
}

// dateOf returns the block that was being decided at an offence, errNoDateYet or errDateLost. An offence
// that names only a round gets the newest block of its epoch.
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
	if decision > s.Extra.Dated.Decision { // an abandoned state sync may have stored later dates
		return date{}, errNoDateYet
	}
	b, err := bs.datedFrom(decision)
	if err == nil && b.From > decision {
		err = errDateLost
	}
	return b.Date, err
}

// checkDate refuses evidence whose position or date is not the chain's.
func (bs blockStore) checkDate(s state, v doubleVote) error {
	stated := date{Height: v.Offence.Height, Time: v.Offence.Time}
	own, err := bs.dateOf(s, v.Charge)
	position := v.Charge
	if err == nil && own == stated && v.Headers {
		position, err = bs.chargeAt(s, v.Charge.Key, stated.Height)
	}
	switch {
	case err == nil && own == stated && position == v.Charge:
		return nil
	case err == nil, errors.Is(err, errDateLost), errors.Is(err, errNoDateYet):
		return fmt.Errorf("%w: decision %d of epoch %d is not block %d at %v",
			errFalseEvidence, v.Charge.Decision, v.Charge.Epoch, stated.Height, timeOf(stated.Time))
	}
	return fmt.Errorf("%w: %w", host.ErrLocal, err)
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

func (w *writer) putDate(ctx context.Context, b datedBlock) {
	w.put(ctx, keyOf(dateKeys, b.Decision), encode(b))
}

// pruneDates deletes a few dates that had expired in the oldest state of which the node may offer a
// snapshot. The newest of those stays, to show that all earlier offences have expired too.
func (ev *evidence) pruneDates(ctx context.Context, oldest state) error {
	w := ev.blocks.writer()
	deleted := 0
	var older []byte
	for e, err := range ev.blocks.Scan(keyOf(dateKeys, ev.datesFrom), keyOf(dateKeys, oldest.Decision)) {
		var b datedBlock
		if err == nil {
			err = chain.Unmarshal(e.Value, &b)
		}
		if err != nil {
			return err
		}
		if !oldest.expired(b.Date) || deleted == prunesMax {
			break
		}
		if older != nil {
			w.batch.Delete(older)
			deleted++
		}
		older = slices.Clone(e.Key)
		ev.datesFrom = b.From
	}
	if deleted == 0 {
		return nil
	}
	return w.flush(ctx, store.Queued)
}
