package txindex

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

const (
	spanKey     = "node/tx/s"
	blockPrefix = "node/tx/b"
	entryPrefix = "node/tx/i"

	idBytes    = 20
	hashBytes  = len(chain.Hash{})
	markBytes  = 8 + hashBytes
	entryBytes = 16 // the beginning of a mark
)

// mark names a block.
type mark struct {
	number chain.BlockNo
	hash   chain.Hash
}

func markOf(t chain.Tip) mark { return mark{t.BlockNo, t.Point.Hash} }

func parentOf(h *chain.Header) mark { return mark{h.BlockNo() - 1, h.Prev()} }

func (m mark) encode() []byte {
	return append(binary.BigEndian.AppendUint64(nil, uint64(m.number)), m.hash[:]...)
}

func decodeMark(raw []byte) mark {
	return mark{chain.BlockNo(binary.BigEndian.Uint64(raw)), chain.Hash(raw[8:])}
}

// span is the indexed run: the descendants of before, up to last. It is empty if the two are equal.
type span struct{ before, last mark }

func (s span) encode() []byte { return append(s.before.encode(), s.last.encode()...) }

func blockKey(n chain.BlockNo) []byte {
	return binary.BigEndian.AppendUint64([]byte(blockPrefix), uint64(n))
}

func entryKey(id []byte) []byte { return append([]byte(entryPrefix), id[:idBytes]...) }

// putBlock adds the entries of a block's transactions, and the list by which they are deleted again.
func putBlock(b *store.Batch, h *chain.Header, txs [][]byte) {
	ids := make([]chain.Hash, len(txs))
	for i, raw := range txs {
		ids[i] = chain.HashOf(raw)
	}
	slices.SortFunc(ids, func(a, b chain.Hash) int { return bytes.Compare(a[:], b[:]) }) // stores insert sorted keys faster
	parent, entry := h.Prev(), markOf(h.Tip()).encode()[:entryBytes]
	list := slices.Grow(parent[:], len(ids)*idBytes)
	for _, id := range slices.Compact(ids) {
		b.PutShared(entryKey(id[:]), entry)
		list = append(list, id[:idBytes]...)
	}
	b.PutShared(blockKey(h.BlockNo()), list)
}

// deleteBlock undoes putBlock.
func deleteBlock(b *store.Batch, list store.Entry) {
	for at := hashBytes; at+idBytes <= len(list.Value); at += idBytes {
		b.Delete(entryKey(list.Value[at:]))
	}
	b.Delete(list.Key)
}
