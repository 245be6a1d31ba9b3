package abci

import (
	"context"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/store"
)

const datePageSize = 1 << 12 // decisions in one answer

// listDates answers askDates.
func (srv *syncServer) listDates(decision uint64) ([]byte, error) {
	var page []blocks.DatedBlock
	for e, err := range srv.blocks.Scan(blockstore.KeyOf(blockstore.DateKeys, decision-min(decision, datePageSize)), append(blockstore.KeyOf(blockstore.DateKeys, decision), 0)) {
		var b blocks.DatedBlock
		if err == nil {
			err = chain.Unmarshal(e.Value, &b)
		}
		if err != nil {
			return nil, err
		}
		page = append(page, b)
	}
	slices.Reverse(page)
	return blocks.Encode(page), nil
}

// fetchDates follows the hash chain of dates back to one that has expired. It stores each page at once,
// since there may be millions of dates.
func (s *syncer) fetchDates(ctx context.Context, c *candidate) error {
	if c.State.Version < 2 {
		return nil
	}
	w := s.blocks.Writer()
	later := c.State.Extra.Dated
	w.PutDate(ctx, later)
	for later.Previous != (chain.Hash{}) && !c.State.Expired(later.Date) {
		var page []blocks.DatedBlock
		_, err := s.fetch(ctx, c, "list of dates", syncRequest{Kind: askDates, Number: later.From - 1}, func(raw []byte) (err error) {
			page, err = datesBefore(later, raw)
			return err
		})
		if err != nil {
			return err
		}
		for _, later = range page {
			w.PutDate(ctx, later)
		}
	}
	return w.Flush(ctx, store.Queued)
}

// datesBefore verifies an answer to askDates, and returns its dates up to the first gap.
func datesBefore(later blocks.DatedBlock, raw []byte) (page []blocks.DatedBlock, _ error) {
	if chain.Unmarshal(raw, &page) != nil || len(page) == 0 {
		return nil, fmt.Errorf("no dates in %d bytes", len(raw))
	}
	for i, b := range page {
		if i > 0 && b.Decision != later.From-1 { // the peer has skipped blocks by state sync
			return page[:i], nil
		}
		if got := blocks.Digest(b); got != later.Previous {
			return nil, fmt.Errorf("forged date with hash %v, want %v", got, later.Previous)
		}
		later = b
	}
	return page, nil
}
