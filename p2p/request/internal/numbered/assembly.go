package numbered

import "github.com/synodkit/synod/p2p"

// assembly is a question or an answer as far as it has arrived. It holds only what the peer has sent,
// whatever size that has announced. It is immutable.
type assembly struct {
	size   int
	left   int       // the bytes that are still to come
	part   []byte    // the latest
	before *assembly // nil for the first part
}

// assemble begins an assembly with the first frame of a message.
func assemble(f *frame) (*assembly, error) {
	if f.size > MessageBytesMax {
		return nil, breach(p2p.Oversize, "call %d has a message of %d bytes, limit is %d", f.number, f.size, MessageBytesMax)
	}
	return &assembly{size: f.size, left: f.size - len(f.data), part: f.data}, nil
}

// with returns the assembly after a further part. Only the last part may be short, or tiny ones would
// cost far more memory than the limits count.
func (a *assembly) with(f *frame) (*assembly, error) {
	if a == nil || a.whole() {
		return nil, breach(p2p.Invalid, "a part for call %d, which has no unfinished message", f.number)
	}
	if want := min(a.left, partBytes); len(f.data) != want {
		return nil, breach(p2p.Invalid, "call %d has a part of %d bytes, want %d", f.number, len(f.data), want)
	}
	return &assembly{size: a.size, left: a.left - len(f.data), part: f.data, before: a}, nil
}

// emptied returns an assembly that has dropped its bytes, and only checks the sizes of further parts.
func (a *assembly) emptied() *assembly { return &assembly{size: a.size, left: a.left} }

func (a *assembly) whole() bool { return a.left == 0 }

// bytes returns the whole message.
func (a *assembly) bytes() []byte {
	if a.before == nil {
		return a.part
	}
	whole := make([]byte, a.size)
	for end := a.size; a != nil; a = a.before {
		end -= len(a.part)
		copy(whole[end:], a.part)
	}
	return whole
}
