package dagtest

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
)

const (
	slotBytes  = 8
	slotLength = 100 * time.Millisecond
)

// slotted makes an application a host.SlotMerger, by appending a slot to each batch.
type slotted struct{ consensus.App }

func withSlots(_ int, c *host.Config) { c.App = slotted{c.App} }

func withoutSlot(batch []byte) []byte { return batch[:max(len(batch)-slotBytes, 0)] }

func (a slotted) Prepare(ctx context.Context, height uint64, limit int) ([]byte, error) {
	batch, err := a.App.Prepare(ctx, height, limit-slotBytes)
	return binary.BigEndian.AppendUint64(batch, uint64(env.Now(ctx).UnixNano()/int64(slotLength))), err
}

func (a slotted) Validate(ctx context.Context, height uint64, batch []byte) error {
	return a.App.Validate(ctx, height, withoutSlot(batch))
}

func (a slotted) Merge(ctx context.Context, batches [][]byte) ([]byte, error) {
	var plain [][]byte
	for _, batch := range batches {
		plain = append(plain, withoutSlot(batch))
	}
	return a.App.(host.Merger).Merge(ctx, plain)
}

func (slotted) BatchSlot(batch []byte) uint64 {
	if len(batch) < slotBytes {
		return 0
	}
	return binary.BigEndian.Uint64(batch[len(batch)-slotBytes:])
}
