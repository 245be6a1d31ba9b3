package host

import (
	"math/bits"

	"github.com/synodkit/synod/consensus"
)

// These determine what replicas compute, so they must never change.
const (
	// emptyBatchBytes holds an envelope without evidence, and a slot.
	emptyBatchBytes = 128

	// shareStretch lets a member use room that the others leave, up to so many times its share.
	shareStretch = 8
)

// SlotBatchBytes bounds a member's encoded body for a [SlotMerger], from version 3 of a protocol with
// Traits.MergesBySlot on. It is eight times the member's share of [SlotBytesMax], plus the size of an
// empty batch, and at most SlotBytesMax. In each round one member, drawn by weight, may use all of
// SlotBytesMax instead. total is the weight of all members, and must be positive.
func SlotBatchBytes(weight, total consensus.Weight) int {
	high, low := bits.Mul64(shareStretch*SlotBytesMax, uint64(min(weight, total)))
	stretched, _ := bits.Div64(high, low, uint64(total))
	return min(int(stretched)+emptyBatchBytes, SlotBytesMax)
}
