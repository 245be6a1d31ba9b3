package chainsel

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// stagingBatchBytes is the size at which a batch of bodies is written.
const stagingBatchBytes = 4 << 20

// isStaged reports whether a block of the volatile part has its body in the store.
func isStaged(b chain.Block) bool { return len(b.Body) == 0 && b.Header.Fields().BodySize > 0 }

// whole returns a block of the volatile part with its body.
func (c *database[S]) whole(b chain.Block) (chain.Block, error) {
	if isStaged(b) {
		return c.disk.StagedBlock(b.Header)
	}
	return b, nil
}

// trim brings the volatile part within its limits, in memory and in the store. If memory is full, it
// stages all bodies, so that it need not look at them again for a while.
func (t *selector[S]) trim(ctx context.Context) error {
	v := t.vol
	v.evict(t.evicted)
	if err := t.validateBeforeStaging(ctx); err != nil {
		return err
	}
	if err := t.unstage(ctx); err != nil || v.bytes <= v.bytesMax {
		return err
	}
	all := slices.DeleteFunc(slices.Collect(maps.Values(v.by)), func(h *held[S]) bool { return len(h.block.Body) == 0 })
	slices.SortFunc(all, func(a, b *held[S]) int { return cmp.Compare(a.seq, b.seq) })
	return inBatches(ctx, t.c.cfg.Store, len(all), func(b *store.Batch, i int) error {
		t.c.disk.Stage(b, all[i].block)
		v.dropBody(all[i])
		return nil
	})
}

// validateBeforeStaging applies the forks that are about to be staged, if only Config.CheckLink knows
// what their headers cost. Otherwise any peer could fill the room with a fork that cost it nothing.
func (t *selector[S]) validateBeforeStaging(ctx context.Context) error {
	if !t.vol.checksLinks || t.vol.bytes <= t.vol.bytesMax {
		return nil
	}
	for _, tip := range slices.Clone(t.vol.leaves.all) {
		rejected := t.vol.by[tip.hash()] != tip // with an invalid block that it shares with an earlier tip
		if rejected || !tip.linked || t.ruledOut(tip) {
			continue
		}
		if _, err := t.validate(ctx, tip); err != nil {
			return err
		}
	}
	return nil
}

// unstage deletes the staged bodies that have left the volatile part, or moves them into the chain.
func (t *selector[S]) unstage(ctx context.Context) error {
	left := t.vol.released
	t.vol.released = nil
	return inBatches(ctx, t.c.cfg.Store, len(left), func(b *store.Batch, i int) error { return t.c.disk.Unstage(b, left[i]) })
}

// unstageAll clears up after an earlier volatile part. The present one must be empty.
func (t *selector[S]) unstageAll(ctx context.Context) (err error) {
	if t.vol.released, err = t.c.disk.AllStaged(); err != nil {
		return err
	}
	return t.unstage(ctx)
}

// inBatches makes count changes visible. They need no sync: the store keeps batches in order, so the
// switch that depends on them makes them durable.
func inBatches(ctx context.Context, st store.Store, count int, add func(b *store.Batch, i int) error) error {
	for i := 0; i < count; {
		b := new(store.Batch)
		for ; i < count && b.SizeBytes() < stagingBatchBytes; i++ {
			if err := add(b, i); err != nil {
				return err
			}
		}
		if err := applied(ctx, st, b, store.Visible); err != nil {
			return fmt.Errorf("chainsel: storing the bodies of a fork: %w", err)
		}
	}
	return nil
}
