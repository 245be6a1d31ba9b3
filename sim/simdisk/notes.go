package simdisk

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/internal/show"
	"github.com/synodkit/synod/sim/record"
	"github.com/synodkit/synod/store"
)

const opsNoted = 4 // the newest

// noteWrite tells a run's record of an accepted batch.
func noteWrite(ctx context.Context, b *batch) {
	if len(b.ops) == 0 || !show.Recording(ctx) {
		return
	}
	text := show.Write + describe(b.ops)
	if b.wants < store.Durable {
		text += " without a sync"
	}
	record.Note(ctx, text)
}

// noter returns the function that adds a note to the run's record, or nil if none is kept.
func noter(ctx context.Context) func(text string) {
	if !show.Recording(ctx) {
		return nil
	}
	return func(text string) { record.Note(ctx, text) }
}

// noteLost notes which writes a crash takes from s, if it keeps so many batches. note may be nil.
func (s *state) noteLost(note func(text string), kept int) {
	if note == nil {
		return
	}
	var confirmed, unfinished []store.Op
	for i, b := range slices.Concat(s.written, s.writing, s.waiting.list()) {
		wasConfirmed := b.wants == store.Queued || b.wants < store.Durable && i < len(s.written)
		switch {
		case i < kept:
		case wasConfirmed:
			confirmed = append(confirmed, b.ops...)
		default:
			unfinished = append(unfinished, b.ops...)
		}
	}
	if len(confirmed) > 0 {
		note(show.Disk + "loses writes that were confirmed without a sync: " + describe(confirmed))
	}
	if len(unfinished) > 0 {
		note(show.Disk + "loses unfinished writes: " + describe(unfinished))
	}
}

// describe lists the newest of some sealed operations.
func describe(ops []store.Op) string {
	var list []string
	if more := len(ops) - opsNoted; more > 0 {
		list = append(list, fmt.Sprintf("(%d more)", more))
		ops = ops[more:]
	}
	for _, op := range ops {
		if op.Delete {
			list = append(list, "the deletion of "+show.Bytes(op.Key))
		} else {
			list = append(list, show.Bytes(op.Key)+" = "+show.Bytes(op.Value[sealBytes:]))
		}
	}
	return strings.Join(list, ", ")
}
