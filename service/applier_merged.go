package service

import (
	"context"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/session"
)

// applyMerged is applyBatch for the batches of a mergedEntry, with the bookkeeping done once. It returns their
// outcomes for session.DecodeOutcomes.
//
// Like a single batch, the entry ends early once its results are large, or every member would hold those of
// 256 batches in one buffer and one Commit. The batches without an outcome have not been looked at.
func (a *applier) applyMerged(ctx context.Context, batches session.Merged) (_ []byte, err error) {
	ctx = a.applyContext(ctx)
	if a.claim != nil {
		var size int64
		for _, b := range batches {
			size += storedBytes(b.Commands)
		}
		release, err := a.claim(ctx, size)
		if err != nil {
			return nil, err
		}
		defer release()
	}
	table := a.locked.sessions
	table.Expire(a.locked.now) // it may expire as many keys as the entry can add
	began, first, stored := env.Now(ctx), table.Clock, int64(0)
	defer func() { a.meter.record(ctx, began, stored, first, table.Clock, err) }()

	run := func(clock uint64, command []byte) ([]byte, error) { return a.run(ctx, clock, command, a.locked.level) }
	outcomes := make([][]byte, 0, len(batches))
	for size := 0; len(outcomes) < len(batches) && size < session.EnoughResultBytes; {
		b, before := batches[len(outcomes)], table.Clock
		outcome, err := table.Apply(a.keyedByContent(b), run)
		if table.Clock != before { // a repetition stores nothing
			stored += storedBytes(b.Commands)
		}
		if err != nil {
			return nil, err
		}
		outcomes, size = append(outcomes, outcome), size+len(outcome)
	}
	return session.EncodeOutcomes(outcomes), nil
}
