package blockapp

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// numbered returns transactions of one size that begin with their author and their number.
func numbered(author byte, from, count, size int) (txs [][]byte) {
	for i := range count {
		txs = append(txs, append([]byte{author, byte(from + i)}, make([]byte, size-2)...))
	}
	return txs
}

func merge(t *testing.T, batches ...[][]byte) [][]byte {
	var payloads [][]byte
	var authors []int
	for _, txs := range batches {
		payloads, authors = append(payloads, Batch{Txs: txs}.Encode()), append(authors, int(txs[0][0]))
	}
	return Merge(payloads, authors).Txs
}

// Author 0 comes first with three batches, each of which would fill the block.
func TestOneAuthorCannotFillABlock(t *testing.T) {
	const size = sharedBytes / 48
	merged := merge(t, numbered(0, 0, 48, size), numbered(0, 48, 48, size), numbered(0, 96, 48, size),
		numbered(1, 0, 4, size), numbered(2, 0, 10, size), numbered(3, 0, 40, size), numbered(2, 10, 10, size))
	next := map[byte]int{}
	for i, tx := range merged {
		if i == 48 {
			require.Equal(t, map[byte]int{0: 15, 1: 4, 2: 14, 3: 15}, next, "the transactions that fit")
		}
		require.EqualValues(t, next[tx[0]], tx[1], "the order of author %d", tx[0])
		next[tx[0]]++
	}
	require.Equal(t, map[byte]int{0: 144, 1: 4, 2: 20, 3: 40}, next, "the rest replaces what is invalid")
}

// A substitute may propose the nonce that follows those in another author's batch.
func TestBatchesThatFitKeepTheirOrder(t *testing.T) {
	batches := [][][]byte{numbered(2, 0, 5, 100), numbered(0, 0, 1, 2), numbered(2, 5, 2, 10), numbered(1, 0, 3, 50)}
	require.Equal(t, slices.Concat(batches...), merge(t, batches...))
}

func FuzzBatch(f *testing.F) {
	f.Add(Batch{7, [][]byte{[]byte("tx"), {}}}.Encode())
	f.Add(Batch{Txs: make([][]byte, 9)}.Encode())
	f.Add([]byte{0x01, 0x5b, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, raw []byte) {
		b, err := DecodeBatch(raw, 8)
		if err != nil {
			return
		}
		require.LessOrEqual(t, len(b.Txs), 8)
		require.True(t, bytes.Equal(raw, b.Encode()), "another encoding of %v", b)
		require.Equal(t, raw, Merge([][]byte{raw, nil}, []int{0, 1}).Encode())
		require.EqualValues(t, b.Slot, BatchSlot(raw))
	})
}
