package abci

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/store"
)

// fetchedEpochKey has the number of the newest epoch of the last complete fetchEpochs.
const fetchedEpochKey = "abci/fetched-epoch"

// fetchEpochs follows the hash chain of validator sets back to the first, or to those that an earlier call
// has stored. It stores each page at once, since there may be millions of sets. Peers may delete the
// snapshot meanwhile, and the next attempt then needs only the newer sets.
func (s *syncer) fetchEpochs(ctx context.Context, c *candidate) error {
	w := s.blocks.Writer()
	number := c.State.Epoch
	later := c.State.CurrentEpoch()
	for number > 0 && !s.hasEpochsUpTo(number, later) {
		page, err := s.fetchEpochPage(ctx, c, number-1, later)
		if err != nil {
			return err
		}
		for _, e := range page[:min(uint64(len(page)), number)] {
			w.PutEpoch(ctx, number, later, e.Validators)
			later = e
			number--
		}
	}
	if number == 0 {
		w.PutEpoch(ctx, 0, later, nil)
	}
	w.Put(ctx, []byte(fetchedEpochKey), blocks.Encode(c.State.Epoch))
	return w.Flush(ctx, store.Durable)
}

// hasEpochsUpTo reports whether fetchEpochs has stored an epoch and all before it.
func (s *syncer) hasEpochsUpTo(number uint64, e blocks.Epoch) bool {
	fetched, err := blockstore.Load[uint64](s.blocks, []byte(fetchedEpochKey))
	if err != nil || number > fetched {
		return false
	}
	stored, err := s.blocks.EpochsDownFrom(number)
	return err == nil && blocks.Digest(stored[0]) == blocks.Digest(e)
}

// fetchEpochPage returns at least one verified epoch from a number downwards, given the one after.
func (s *syncer) fetchEpochPage(ctx context.Context, c *candidate, number uint64, later blocks.Epoch) (page []blocks.Epoch, _ error) {
	_, err := s.fetch(ctx, c, "validator history", syncRequest{Kind: askEpochChanges, Number: number}, func(raw []byte) (err error) {
		page, err = verifyEpochChanges(raw, later)
		return err
	})
	return page, err
}

// verifyEpochChanges returns the epochs in an answer to askEpochChanges, given the one after them.
func verifyEpochChanges(raw []byte, later blocks.Epoch) (page []blocks.Epoch, _ error) {
	var changes []blocks.EpochChange
	if chain.Unmarshal(raw, &changes) != nil || len(changes) == 0 {
		return nil, fmt.Errorf("no validator sets in %d bytes", len(raw))
	}
	for _, c := range changes {
		if len(c.Updates) > 2*consensus.MembersMax {
			return nil, fmt.Errorf("a set has %d updates, limit is %d", len(c.Updates), 2*consensus.MembersMax)
		}
		e := c.ApplyTo(later.Validators)
		if got := blocks.Digest(e); got != later.Previous {
			return nil, fmt.Errorf("forged set with hash %v, want %v", got, later.Previous)
		}
		page = append(page, e)
		later = e
	}
	return page, nil
}
