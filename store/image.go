package store

import (
	"iter"

	"github.com/synodkit/synod/stm/persist"
)

// Image is what a store holds at one moment: an immutable ordered map. A change makes another one, which shares what it leaves alone, so
// one can be kept in a Var and old ones serve as snapshots. The zero Image is empty. For implementations of Store in memory.
type Image struct {
	entries any // see entriesOf
}

// entriesOf is not a method, so that importers do not compile the map.
func entriesOf(i Image) persist.Sorted[[]byte, []byte] {
	entries, _ := i.entries.(persist.Sorted[[]byte, []byte])
	return entries
}

// With is the image after some operations, in their order. It keeps their keys and values, which are not to be written to.
func (i Image) With(ops iter.Seq[Op]) Image {
	edit := entriesOf(i).Edit()
	for op := range ops {
		if op.Delete {
			edit.Delete(op.Key)
		} else {
			edit.Set(op.Key, op.Value)
		}
	}
	if entries := edit.Sorted(); entries != entriesOf(i) {
		return Image{entries}
	}
	return i
}

// Get is the value of a key. It is not a copy.
//
//go:noinline
func (i Image) Get(key []byte) ([]byte, bool) { return entriesOf(i).Get(key) }

// Scan iterates over the entries with from <= key < to in key order; empty or nil is open on that side. They are not copies.
func (i Image) Scan(from, to []byte) iter.Seq[Entry] {
	reach := entriesOf(i).From(from)
	if len(to) > 0 {
		reach = entriesOf(i).Range(from, to)
	}
	return func(yield func(Entry) bool) {
		for key, value := range reach {
			if !yield(Entry{key, value}) {
				return
			}
		}
	}
}
