package kvledger

import (
	"reflect"
	"strings"

	"github.com/synodkit/synod/node/kvledger/internal/keycodec"
)

// span selects encoded keys. The zero value has all of them in ascending order.
type span struct {
	from     string
	to       string // excluded; ignored unless bounded
	bounded  bool
	backward bool
}

// above returns a bound that follows all keys with a prefix, and no other keys after those.
func above(prefix string) string { return prefix + strings.Repeat("\xff", KeyBytesMax+1) }

func (s span) has(key string) bool { return key >= s.from && (!s.bounded || key < s.to) }

// bounds is a span before its keys are encoded. Each key is a pointer, or nil.
type bounds struct {
	from, to any
	prefix   any
	fields   int // of prefix
	backward bool
}

func (t entries) spanOf(b bounds) span {
	s := span{backward: b.backward, bounded: b.to != nil || b.prefix != nil}
	if b.from != nil {
		s.from = t.encodeKey(b.from)
	}
	if b.to != nil {
		s.to = t.encodeKey(b.to)
	}
	if b.prefix != nil {
		prefix, err := keycodec.Prefix(reflect.ValueOf(b.prefix).Elem(), b.fields)
		if err != nil {
			t.badEncoding("the prefix cannot be encoded", err)
		}
		s.from, s.to = prefix, above(prefix)
	}
	return s
}

// nextKeys returns the next few keys in the direction of a span, and what is left of it after them.
func (t entries) nextKeys(s span) (batch []string, rest span) {
	if !s.backward {
		batch = t.index().Seek(s.from)
		if len(batch) > 0 {
			s.from = batch[len(batch)-1] + "\x00"
		}
		return batch, s
	}
	if !s.bounded {
		s.to, s.bounded = above(""), true
	}
	batch = t.index().SeekBelow(s.to)
	if len(batch) > 0 {
		s.to = batch[len(batch)-1]
	}
	return batch, s
}

// scan sets key and calls visit for each entry in a span.
func (t entries) scan(s span, key any, visit func(raw string) bool) {
	for {
		t.c.spend(readCost)
		batch, rest := t.nextKeys(s)
		if len(batch) == 0 {
			return
		}
		for _, encoded := range batch {
			if !s.has(encoded) {
				return
			}
			if !keycodec.Decode(encoded, reflect.ValueOf(key).Elem()) {
				t.badEncoding("a key was written with another type", nil)
			}
			if raw := t.read(encoded); raw != "" && !visit(raw) { // visit may have deleted it
				return
			}
		}
		s = rest
	}
}
