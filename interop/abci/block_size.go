package abci

import (
	"fmt"

	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/consensus/host"
)

const (
	txBytesMax  = 1 << 20
	txOverhead  = 5       // the most that CBOR or protobuf adds to one
	blockTxsMax = 1 << 16 // the longest list that package chain decodes

	blockTxBytesMax      = 4 << 20                   // before version 2
	largeBlockTxBytesMax = host.BodyBytesMax - 4<<20 // the rest is for the commit and evidence

	// The default block.max_bytes of CometBFT 0.40 is that of 0.38, plus a commit of 10,000 ML-DSA signatures.
	cometTxBytes, cometBlockBytes = 21 << 20, 55_600_190
)

// hostLimits admits the largest bodies, without the large queues that the host would derive from them.
func hostLimits() host.Limits {
	return host.Limits{BodyBytes: host.BodyBytesMax, EarlyBytes: 12 << 20, QueueBytes: host.BodyBytesMax + 4<<20}
}

// allowedBytes returns the size of a block that the chain's parameters allow.
func (s state) allowedBytes() int64 {
	if limit := s.params().Block.MaxBytes; limit > 0 {
		return limit
	}
	return types.MaxBlockSizeBytes
}

// expectedBytes returns how many bytes of transactions the chain's parameters are meant to allow.
func (s state) expectedBytes() int64 {
	if s.allowedBytes() == cometBlockBytes {
		return cometTxBytes
	}
	return s.allowedBytes()
}

// txRoom returns how many bytes of transactions the next block may have at a version.
func (s state) txRoom(version uint8) int64 {
	if version < 2 {
		return min(s.allowedBytes(), blockTxBytesMax)
	}
	return min(s.allowedBytes(), largeBlockTxBytesMax)
}

func bytesOf(txs [][]byte) (size int64) {
	for _, tx := range txs {
		size += int64(len(tx))
	}
	return size
}

func checkSize(txs [][]byte, room int64) error {
	if size := bytesOf(txs); size > room || len(txs) > blockTxsMax {
		return fmt.Errorf("%d transactions of %d bytes, limits are %d and %d", len(txs), size, blockTxsMax, room)
	}
	return nil
}

// firstFitting returns the longest prefix that passes checkSize.
func firstFitting(txs [][]byte, room int64) [][]byte {
	for i, tx := range txs {
		room -= int64(len(tx))
		if room < 0 || i == blockTxsMax {
			return txs[:i]
		}
	}
	return txs
}
