package history

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/internal/testnet/api"
)

// Prefix begins all keys of the index.
const Prefix = "testnet/history/"

const (
	spanKey     = Prefix + "s"
	blockPrefix = Prefix + "b"
	termPrefix  = Prefix + "t"

	// spanCopyKey repeats the span. Release v0.10.0 does not write it, so a difference shows its work.
	spanCopyKey = Prefix + "c"
	// unrepairedKey holds the height up to which blocks may lack keys.
	unrepairedKey = Prefix + "u"
)

// These follow the height in a key below blockPrefix.
const (
	itemRecord  = 'i'
	termsRecord = 't' // lists terms of the block, so that they can be deleted without decoding any item
)

// span says that the index has the blocks after Since, up to Tip. Keys of other blocks are garbage.
type span struct {
	_     struct{} `cbor:",toarray"`
	Since chain.BlockNo
	Tip   chain.Tip
}

// blockKey sorts before the records of a block, and after those of lower blocks.
func blockKey(height chain.BlockNo) []byte {
	return binary.BigEndian.AppendUint64([]byte(blockPrefix), uint64(height))
}

func recordKey(height chain.BlockNo, record byte, number uint32) []byte {
	return binary.BigEndian.AppendUint32(append(blockKey(height), record), number)
}

// term stands for a kind or a value. It is the beginning of a hash, so a long text costs no more than a short one.
type term [16]byte

// word is what a term is made from. The zero word finds every item.
type word struct {
	role byte
	text string
}

const (
	kindRole  = 'k'
	valueRole = 'v'
	markRole  = 'm' // without a text; finds the marks of truncated events
)

func (w word) term() term {
	hash := chain.HashOf(append([]byte{w.role}, w.text...))
	return term(hash[:len(term{})])
}

// key returns the key that lists the term's items in a block. Newer blocks sort first, because a store
// scans only forwards. One key for the whole block makes a frequent term, such as that of the fees, cheap.
func (t term) key(height chain.BlockNo) []byte {
	return binary.BigEndian.AppendUint64(append([]byte(termPrefix), t[:]...), ^uint64(height))
}

// numberBytes is the size of an item's number in the value of such a key.
const numberBytes = 4

func decodeNumbers(value []byte) (numbers []uint32) {
	for ; len(value) >= numberBytes; value = value[numberBytes:] {
		numbers = append(numbers, binary.BigEndian.Uint32(value))
	}
	return numbers
}

func appendItem(b []byte, block chain.Point, e Entry) []byte {
	b = cbor.AppendArray(b, 8)
	b = cbor.AppendUint(b, uint64(block.Slot))
	b = cbor.AppendUint(b, shortHash(block.Hash))
	b = cbor.AppendBytes(b, e.Tx[:])
	b = appendText(b, e.From, "")
	for _, text := range []string{e.Action, e.Receipt.Failure, e.Receipt.Reason} {
		b = appendText(b, text, e.From)
	}
	b = cbor.AppendArray(b, len(e.Receipt.Events))
	for _, event := range e.Receipt.Events {
		kind, values := event.Exact()
		b = appendText(cbor.AppendArray(b, 2), kind, e.From)
		b = cbor.AppendArray(b, len(values))
		for _, value := range values {
			b = appendText(b, value, e.From)
		}
	}
	return b
}

// storedItem is a decoded item.
type storedItem struct {
	api.HistoryItem
	at    cursor
	bytes int // in the store, if its texts had no short forms
}

func (x *Index) loadItem(at place) (storedItem, error) {
	raw, err := x.cfg.Store.Get(recordKey(at.height, itemRecord, at.number))
	var item storedItem
	if err == nil {
		item, err = decodeItem(&x.cfg.Genesis, at, raw)
	}
	if err != nil {
		return item, fmt.Errorf("reading item %d of block %d in the history: %w", at.number, at.height, err)
	}
	return item, nil
}

func decodeItem(g *chain.Genesis, at place, raw []byte) (storedItem, error) {
	r := cbor.NewReader("item", raw)
	item := storedItem{bytes: len(raw)}
	var malformed error
	text := func() string {
		stored := r.Bytes(len(raw))
		decoded, err := decodeText(stored, item.From)
		malformed = cmp.Or(malformed, err)
		item.bytes += len(decoded) - len(stored)
		return decoded
	}
	r.Array(8)
	item.Height = uint64(at.height)
	item.Time = g.SlotStart(chain.Slot(r.Uint(math.MaxUint64))).UTC()
	item.at = cursor{at, item.Time.Unix(), r.Uint(math.MaxUint64)}
	item.Cursor = item.at.String()
	r.Fixed(item.Tx[:])
	item.From = text()
	item.Action = text()
	item.Receipt.Failure, item.Receipt.Reason = text(), text()
	for range r.List(len(raw), 1) {
		r.Array(2)
		kind := text()
		var values []string
		for range r.List(len(raw), 1) {
			values = append(values, text())
		}
		item.Receipt.Events = append(item.Receipt.Events, api.NewEvent(kind, values))
	}
	return item, cmp.Or(r.End(), malformed)
}
