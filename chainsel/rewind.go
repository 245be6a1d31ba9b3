package chainsel

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/store"
)

// Rewind makes a chain that is not open forget what its ledger computed above a height. In one
// durable step it drops the snapshots above that height and the blocks above last, so the next Open
// executes the blocks between them again. It returns the new tip. The caller must choose last so
// that no final block is lost.
//
// Rewind first executes those blocks itself, and changes nothing if that fails. The error is then
// ErrNotFound if no state at or below the height is left, or else that of Open.
func Rewind[S any](ctx context.Context, cfg Config[S], height, last chain.BlockNo) (chain.Tip, error) {
	return rewind(ctx, eraseConfig(cfg), height, last)
}

//go:noinline
func rewind(ctx context.Context, cfg Config[any], height, last chain.BlockNo) (chain.Tip, error) {
	h, ends, err := openHistory(&cfg)
	switch {
	case err != nil:
		return chain.Tip{}, err
	case last > ends.Tip.BlockNo:
		return chain.Tip{}, beyondTip(last, ends.Tip)
	case last < max(height, ends.Anchor):
		return chain.Tip{}, fmt.Errorf("%w: the last block to keep is %d, want %d or more", ErrLimit, last, max(height, ends.Anchor))
	}
	tip, _, err := h.replay(ctx, height, last)
	if err != nil {
		return chain.Tip{}, err
	}
	snapshots, err := h.disk.Snapshots()
	if err != nil {
		return chain.Tip{}, err
	}
	batch := h.disk.Move(last, ends.Tip.BlockNo, nil, ends.Anchor)
	h.disk.End(batch, disk.Ends{Base: ends.Base, Anchor: ends.Anchor, Tip: tip})
	for _, s := range snapshots {
		if s.At.BlockNo > height {
			h.disk.Drop(batch, s.At.BlockNo)
		}
	}
	return tip, applied(ctx, cfg.Store, batch, store.Durable)
}
