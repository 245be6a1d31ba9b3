package session

import "github.com/synodkit/synod/chain/cbor"

// Merged is batches that are ordered together. In all they have at most CommandsMax commands, and
// BatchBytesMax bytes.
type Merged []Batch

// Commands returns the number of commands in all batches.
func (m Merged) Commands() (n int) {
	for _, b := range m {
		n += len(b.Commands)
	}
	return n
}

// EncodeAfter returns a copy of head with the batches after it, as their number and the bytes of each.
func (m Merged) EncodeAfter(head []byte) []byte {
	size := len(head) + 3
	for _, b := range m {
		size += b.BytesMax()
	}
	raw := cbor.AppendArray(append(make([]byte, 0, size), head...), len(m))
	for _, b := range m {
		raw = b.appendTo(raw)
	}
	return raw
}

// DecodeMerged returns batches whose commands are parts of raw.
func DecodeMerged(raw []byte) (Merged, error) {
	r := cbor.NewReader("merged batches", raw)
	m := make(Merged, r.List(CommandsMax, 1))
	for i := range m {
		m[i] = readBatch(&r)
	}
	if commands := m.Commands(); commands == 0 || commands > CommandsMax {
		r.Fail(cbor.ErrEncoding, "%d commands, want 1 to %d", commands, CommandsMax)
	}
	return m, r.End()
}

// EncodeOutcomes returns the bytes of the encoded outcomes of merged batches.
func EncodeOutcomes(outcomes [][]byte) []byte {
	return appendList(make([]byte, 0, 3+listBytes(outcomes)), outcomes)
}

// DecodeOutcomes returns outcomes that are parts of raw.
func DecodeOutcomes(raw []byte) ([][]byte, error) {
	r := cbor.NewReader("outcomes", raw)
	outcomes := readList(&r, len(raw))
	return outcomes, r.End()
}
