package hosted

import (
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/blockapp"
)

// applyBatches applies a decision with one empty batch of each slot, and returns the tip.
func (r *rig) applyBatches(a *batchApp, height uint64, slots ...chain.Slot) chain.Tip {
	var payloads [][]byte
	for _, slot := range slots {
		payloads = append(payloads, blockapp.Batch{Slot: slot}.Encode())
	}
	merged, err := a.MergeByAuthor(r.ctx, payloads, make([]int, len(payloads)))
	r.NoError(err)
	_, err = a.Apply(r.ctx, consensus.Decided{Height: height, Payload: merged})
	r.NoError(err)
	return r.tip()
}

func TestRepeatedDecisionDerivesNoSecondBlock(t *testing.T) {
	runRig(t, func(r *rig) {
		_, a := r.startDAG()
		tip := r.applyBatches(a, 1, presentSlot)
		r.Equal(tip, r.applyBatches(a, 1, presentSlot))
	})
}

func TestDerivedBlockHasTheLatestSlotOfItsBatchesOrElseTheNext(t *testing.T) {
	runRig(t, func(r *rig) {
		_, a := r.startDAG()
		r.EqualValues(30, r.applyBatches(a, 1, 20, 30, 25).Point.Slot)
		r.EqualValues(31, r.applyBatches(a, 2, 30).Point.Slot)
	})
}

func TestDerivedBlockWaitsForItsSlotButAtMostForOne(t *testing.T) {
	for _, tip := range []chain.Slot{presentSlot, presentSlot + 10} {
		runRig(t, func(r *rig) {
			_, a := r.startDAG()
			r.applyBatches(a, 1, tip)
			began := env.Now(r.ctx)
			r.applyBatches(a, 2, tip)
			r.InDelta(time.Second, env.Now(r.ctx).Sub(began), float64(100*time.Millisecond), "after slot %d", tip)
		})
	}
}
