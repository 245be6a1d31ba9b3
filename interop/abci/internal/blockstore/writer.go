package blockstore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"

	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/store"
)

// Writer queues writes in order, in as many batches as they need. It keeps the first error.
type Writer struct {
	store store.Store
	Batch *store.Batch // what is added directly stays in one batch
	Err   error
}

// Put queues a write. The caller must not modify the value afterwards.
func (w *Writer) Put(ctx context.Context, key, value []byte) {
	if w.Batch.SizeBytes()+len(value) > flushBytes {
		w.Err = w.Flush(ctx, store.Queued)
	}
	w.Batch.PutShared(key, value)
}

func (w *Writer) delete(ctx context.Context, key []byte) {
	if w.Batch.Len() >= deletesMax {
		w.Err = w.Flush(ctx, store.Queued)
	}
	w.Batch.Delete(key)
}

func (w *Writer) putProto(ctx context.Context, key []byte, m interface{ Marshal() ([]byte, error) }) {
	raw, err := m.Marshal()
	w.Err = cmp.Or(w.Err, err)
	w.Put(ctx, key, raw)
}

// PutState records the state after a block, the genesis or a snapshot.
func (w *Writer) PutState(ctx context.Context, s blocks.State) {
	if s.EpochFirst == s.Decision+1 {
		w.PutEpoch(ctx, s.Epoch, s.CurrentEpoch(), s.Last)
	}
	raw := blocks.Encode(s)
	w.Put(ctx, KeyOf(StateKeys, s.Height), raw)
	w.Put(ctx, []byte(TipKey), raw)
}

// PutResults stores what a block has led to. A failed repeat of a transaction does not hide its
// success. The block is decided, so what is too large to store is left out and reported.
func (w *Writer) PutResults(ctx context.Context, b blocks.Block, r pb.FinalizeBlockResponse, report func(error)) {
	succeeded := map[TxHash]bool{}
	for i, result := range r.TxResults {
		if size := result.Size(); size > resultBytesMax {
			report(fmt.Errorf("abci: result %d of block %d has %d bytes, limit is %d; storing only its code and gas", i, b.Height, size, resultBytesMax))
			result = &pb.ExecTxResult{Code: result.Code, GasWanted: result.GasWanted, GasUsed: result.GasUsed}
		}
		w.putProto(ctx, KeyOf(resultKeys, b.Height, int64(i)), result)
		hash := sha256.Sum256(b.Txs[i])
		if !result.IsErr() {
			succeeded[hash] = true
		} else if earlier, err := Load[TxPosition](w.store, txKey(hash)); succeeded[hash] || err == nil && !earlier.Failed && earlier.Height < b.Height {
			continue
		}
		w.Put(ctx, txKey(hash), blocks.Encode(TxPosition{Height: b.Height, Index: int64(i), Failed: result.IsErr()}))
	}
	r.TxResults = nil
	if size := r.Size(); size > resultBytesMax {
		report(fmt.Errorf("abci: the events of block %d have %d bytes, limit is %d; they are not stored", b.Height, size, resultBytesMax))
		r.Events = nil
	}
	w.putProto(ctx, KeyOf(ResponseKeys, b.Height), &r)
}

// Flush applies the current batch and waits for it, or returns the first error.
func (w *Writer) Flush(ctx context.Context, d store.Durability) error {
	batch := w.Batch
	w.Batch = new(store.Batch)
	if w.Err != nil {
		return w.Err
	}
	ticket, err := w.store.Apply(ctx, batch, d)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}
