package misbehave

import (
	"encoding/binary"
	"slices"

	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
)

// Rewrite returns a stream that lets edit replace or drop each frame that is written.
func Rewrite(s p2p.Stream, edit func(tag byte, body []byte) (_ []byte, send bool)) p2p.Stream {
	return &rewriter{Stream: s, edit: edit}
}

type rewriter struct {
	p2p.Stream
	edit func(byte, []byte) ([]byte, bool)

	rest   []byte // not edited yet
	unsent []byte // of the last edited frame
	taken  int    // so many bytes of the next Write are here already
}

// Write takes all of p. After an error it reports less, since a session whose deadline has passed writes the
// remainder again.
func (s *rewriter) Write(p []byte) (int, error) {
	known := min(s.taken, len(p))
	s.taken -= known
	s.rest = append(s.rest, p[known:]...)
	sent, err := s.flush()
	if err == nil || len(p) == 0 {
		return len(p), err
	}
	sent = min(sent, len(p)-1)
	s.taken += len(p) - sent
	return sent, err
}

func (s *rewriter) flush() (sent int, _ error) {
	for {
		if len(s.unsent) > 0 {
			n, err := s.Stream.Write(s.unsent)
			sent += n
			s.unsent = s.unsent[n:]
			if err != nil {
				return sent, err
			}
		}
		tag, start, end := table.Frames{}.Whole(s.rest)
		if end == 0 {
			return sent, nil
		}
		if body, send := s.edit(byte(tag), s.rest[start:end]); send {
			s.unsent = appendFrame(nil, byte(tag), body)
		}
		s.rest = s.rest[end:]
	}
}

func appendFrame(b []byte, tag byte, body []byte) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(1+len(body)))
	return append(append(b, tag), body...)
}

// withInteger replaces one unsigned integer in a sequence of CBOR items. field counts around.
func withInteger(items []byte, field int, value uint64) []byte {
	const unsigned, bytes, text = 0, 2, 3
	type span struct{ from, to int }
	var integers []span
	for at := 0; at < len(items); {
		major, argument, size := head(items[at:])
		switch {
		case size == 0:
			return items
		case major == unsigned:
			integers = append(integers, span{at, at + size})
		case major == bytes, major == text:
			size += int(min(argument, uint64(len(items))))
		}
		at += size
	}
	if len(integers) == 0 {
		return items
	}
	old := integers[field%len(integers)]
	return slices.Concat(items[:old.from], cbor.AppendUint(nil, value), items[old.to:])
}

// head reads the head of a CBOR item. Its size is 0 if b begins with none.
func head(b []byte) (major byte, argument uint64, size int) {
	major = b[0] >> 5
	info := b[0] & 31
	if info < 24 {
		return major, uint64(info), 1
	}
	size = 1 + 1<<(info-24)
	if info > 27 || size > len(b) {
		return 0, 0, 0
	}
	for _, digit := range b[1:size] {
		argument = argument<<8 | uint64(digit)
	}
	return major, argument, size
}
