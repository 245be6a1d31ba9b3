package abci

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/store"
)

// fetchedEpochKey has the number of the newest epoch of the last complete fetchEpochs.
const fetchedEpochKey = "abci/fetched-epoch"

// fetchEpochs follows the hash chain of validator sets back to the first, or to those that an earlier call
// has stored. It stores each page at once, since there may be millions of sets. Peers may delete the
// snapshot meanwhile, and the next attempt then needs only the newer sets.
func (s *syncer) fetchEpochs(ctx context.Context, c *candidate) error {
	w := s.blocks.Writer()
	wholeOnly := map[p2p.PeerID]bool{}
	number := c.State.Epoch
	later := c.State.CurrentEpoch()
	for number > 0 && !s.hasEpochsUpTo(number, later) {
		page, err := s.fetchEpochPage(ctx, c, number-1, later, wholeOnly)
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

// fetchEpochPage returns at least one verified epoch from a number downwards, given the one after. It
// notes in wholeOnly the peers that send no differences.
func (s *syncer) fetchEpochPage(ctx context.Context, c *candidate, number uint64, later blocks.Epoch, wholeOnly map[p2p.PeerID]bool) (page []blocks.Epoch, _ error) {
	for s.rank(c); len(c.sources) > 0 && !wholeOnly[c.sources[0].peer]; s.rank(c) {
		page = s.fetchEpochChanges(ctx, c.sources[0].peer, number, later)
		if len(page) > 0 {
			return page, nil
		}
		wholeOnly[c.sources[0].peer] = true
	}
	_, err := s.fetch(ctx, c, "validator history", syncRequest{Kind: askEpochs, Number: number}, func(raw []byte) error {
		if chain.Unmarshal(raw, &page) != nil || len(page) == 0 {
			return fmt.Errorf("no validator sets in %d bytes", len(raw))
		}
		want := later.Previous
		for _, e := range page {
			if got := blocks.Digest(e); got != want {
				return fmt.Errorf("forged set with hash %v, want %v", got, want)
			}
			want = e.Previous
		}
		return nil
	})
	return page, err
}

// fetchEpochChanges returns verified epochs from a number downwards, given the one after. It returns
// none if the peer fails or lies.
func (s *syncer) fetchEpochChanges(ctx context.Context, peer p2p.PeerID, number uint64, later blocks.Epoch) (page []blocks.Epoch) {
	raw, err := s.askSource(ctx, peer, syncRequest{Kind: askEpochChanges, Number: number})
	var changes []blocks.EpochChange
	if err != nil || chain.Unmarshal(raw, &changes) != nil {
		return nil
	}
	for _, c := range changes {
		if len(c.Updates) > 2*consensus.MembersMax {
			return nil
		}
		e := c.ApplyTo(later.Validators)
		if blocks.Digest(e) != later.Previous {
			return nil
		}
		page = append(page, e)
		later = e
	}
	return page
}
