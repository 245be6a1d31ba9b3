package abci

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// verifyDoubleHeader does not check that the key was a validator's. Signatures from before the last
// restore of all nodes are no evidence, since a correct validator may have lost its record of them.
func (ev *evidence) verifyDoubleHeader(s blocks.State, d blocks.DoubleHeader) error {
	first, err1 := ev.rules.VerifyPrecommit(d, d.First)
	second, err2 := ev.rules.VerifyPrecommit(d, d.Second)
	if err := cmp.Or(err1, err2); err != nil {
		return fmt.Errorf("%w: %w", blocks.ErrFalseEvidence, err)
	}
	if bytes.Equal(first.BlockID.Hash, second.BlockID.Hash) {
		return fmt.Errorf("%w: both precommits are for one header", blocks.ErrFalseEvidence)
	}
	// A chain that halts for an export has decided one more block, perhaps with the same ID and keys.
	if exported := ev.genesis.State.Height; exported > 0 && d.Height == exported+1 {
		return fmt.Errorf("%w: the exported chain may have had a block %d too", blocks.ErrStaleEvidence, d.Height)
	}
	era, err := host.StoredEra(ev.config.Store)
	if err != nil {
		return fmt.Errorf("%w: %w", host.ErrLocal, err)
	}
	began := blocks.TimeOf(s.Extra.EraTime)
	if era > s.Extra.Era || s.Extra.Era > 0 && (blocks.SignedBefore(first, began) || blocks.SignedBefore(second, began)) {
		return fmt.Errorf("%w: a precommit is older than era %d", blocks.ErrStaleEvidence, max(era, s.Extra.Era))
	}
	return nil
}

// dateDoubleHeader returns verified evidence in the form that the next block takes.
func (ev *evidence) dateDoubleHeader(s blocks.State, d blocks.DoubleHeader) (v blocks.DoubleVote, err error) {
	v = blocks.DoubleVote{Headers: true, First: d.First, Second: d.Second}
	if v.Charge, err = ev.blocks.ChargeAt(s, d.Key, d.Height); err != nil {
		return v, err
	}
	at, err := ev.blocks.DateOf(s, v.Charge)
	if err != nil {
		return v, err
	}
	v.Offence, err = ev.offenceOf(s, v.Charge, at)
	return v, err
}

// evidence keeps proofs that a validator has signed twice, until a block reports them or they expire. It
// also judges those in proposed blocks.
type evidence struct {
	config  *Config
	genesis *blocks.Genesis
	rules   *blocks.Rules
	blocks  blockstore.Store
	view    *blockstore.View
	conduct *conduct
	links   *links

	accused   stm.Var[accusations]
	datesFrom uint64 // the decision below which dates are deleted
}

// verifyDoubleVote returns the charge that evidence proves. Two headers prove only a block's height, so
// the rest is taken as stated until Store.CheckDate.
func (ev *evidence) verifyDoubleVote(s blocks.State, v blocks.DoubleVote) (blocks.Charge, error) {
	if v.Headers {
		return v.Charge, ev.verifyDoubleHeader(s, blocks.DoubleHeader{Key: v.Charge.Key, Height: v.Offence.Height, First: v.First, Second: v.Second})
	}
	return ev.rules.ChargeOf(host.Evidence{Offender: consensus.ID(v.Charge.Key[:]), First: v.First, Second: v.Second})
}

// offenceOf returns what to report for a charge of a given date. The result is the same on all nodes.
func (ev *evidence) offenceOf(s blocks.State, c blocks.Charge, at blocks.Date) (blocks.Offence, error) {
	if c.Epoch > s.Epoch || at.Height <= ev.genesis.State.Height || at.Height > s.Height || at.Time > s.Time {
		return blocks.Offence{}, fmt.Errorf("evidence of epoch %d, block %d and time %v is outside the chain", c.Epoch, at.Height, blocks.TimeOf(at.Time))
	}
	if s.Convicted(c) || s.Expired(at) {
		return blocks.Offence{}, fmt.Errorf("%w: that of block %d is known or has expired", blocks.ErrStaleEvidence, at.Height)
	}
	epochs, err := ev.blocks.EpochsDownFrom(c.Epoch)
	if err != nil {
		return blocks.Offence{}, fmt.Errorf("%w: %w", host.ErrLocal, err)
	}
	set := epochs[0].Validators
	offender := blocks.Validator{Key: c.Key, Power: set.Power(c.Key)}
	if offender.Power == 0 {
		return blocks.Offence{}, fmt.Errorf("%w: %v was no validator in epoch %d", blocks.ErrStaleEvidence, c.Key, c.Epoch)
	}
	return blocks.Offence{Validator: offender, Height: at.Height, Time: at.Time, TotalPower: set.Total()}, nil
}

// checkDoubleVotes verifies a proposed block's evidence.
func (ev *evidence) checkDoubleVotes(s blocks.State, b blocks.Block) error {
	votes := b.DoubleVotes()
	for i, v := range votes {
		if !s.TakesDoubleVote(votes[:i], v) {
			return fmt.Errorf("double vote %d repeats an offender or exceeds the room for evidence", i)
		}
		c, err := ev.verifyDoubleVote(s, v)
		if err != nil {
			return err
		}
		stated := blocks.Date{Height: v.Offence.Height, Time: v.Offence.Time}
		o, err := ev.offenceOf(s, c, stated)
		if err != nil {
			return err
		}
		if c != v.Charge || o != v.Offence {
			return fmt.Errorf("double vote %d states another position or power than its evidence has", i)
		}
		if err := ev.blocks.CheckDate(s, v); err != nil {
			return err
		}
	}
	return nil
}

// pruneDates deletes a few dates that had expired in the oldest state of which the node may offer a
// snapshot. The newest of those stays, to show that all earlier offences have expired too.
func (ev *evidence) pruneDates(ctx context.Context, oldest blocks.State) error {
	w := ev.blocks.Writer()
	deleted := 0
	var older []byte
	for e, err := range ev.blocks.Scan(blockstore.KeyOf(blockstore.DateKeys, ev.datesFrom), blockstore.KeyOf(blockstore.DateKeys, oldest.Decision)) {
		var b blocks.DatedBlock
		if err == nil {
			err = chain.Unmarshal(e.Value, &b)
		}
		if err != nil {
			return err
		}
		if !oldest.Expired(b.Date) || deleted == prunesMax {
			break
		}
		if older != nil {
			w.Batch.Delete(older)
			deleted++
		}
		older = slices.Clone(e.Key)
		ev.datesFrom = b.From
	}
	if deleted == 0 {
		return nil
	}
	return w.Flush(ctx, store.Queued)
}
