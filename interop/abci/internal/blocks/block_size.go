package blocks

import (
	"fmt"

	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/consensus/host"
)

const (
	TxBytesMax  = 1 << 20
	TxOverhead  = 5       // the most that CBOR or protobuf adds to one
	BlockTxsMax = 1 << 16 // the longest list that package chain decodes

	blockTxBytesMax      = 4 << 20                   // before version 2
	largeBlockTxBytesMax = host.BodyBytesMax - 4<<20 // the rest is for the commit and evidence

	// The default block.max_bytes of CometBFT 0.40 is that of 0.38, plus a commit of 10,000 ML-DSA signatures.
	cometTxBytes, cometBlockBytes = 21 << 20, 55_600_190
)

// AllowedBytes returns the size of a block that the chain's parameters allow.
func (s State) AllowedBytes() int64 {
	if limit := s.ConsensusParams().Block.MaxBytes; limit > 0 {
		return limit
	}
	return types.MaxBlockSizeBytes
}

// expectedBytes returns how many bytes of transactions the chain's parameters are meant to allow.
func (s State) expectedBytes() int64 {
	if s.AllowedBytes() == cometBlockBytes {
		return cometTxBytes
	}
	return s.AllowedBytes()
}

// TxRoom returns how many bytes of transactions the next block may have at a version.
func (s State) TxRoom(version uint8) int64 {
	if version < 2 {
		return min(s.AllowedBytes(), blockTxBytesMax)
	}
	return min(s.AllowedBytes(), largeBlockTxBytesMax)
}

// BytesOf returns the total size of some transactions.
func BytesOf(txs [][]byte) (size int64) {
	for _, tx := range txs {
		size += int64(len(tx))
	}
	return size
}

// CheckSize returns an error unless the transactions fit into a block with room for so many bytes.
func CheckSize(txs [][]byte, room int64) error {
	if size := BytesOf(txs); size > room || len(txs) > BlockTxsMax {
		return fmt.Errorf("%d transactions of %d bytes, limits are %d and %d", len(txs), size, BlockTxsMax, room)
	}
	return nil
}

// FirstFitting returns the longest prefix that passes CheckSize.
func FirstFitting(txs [][]byte, room int64) [][]byte {
	for i, tx := range txs {
		room -= int64(len(tx))
		if room < 0 || i == BlockTxsMax {
			return txs[:i]
		}
	}
	return txs
}
