package p2p

import "bytes"

const (
	bufferBytesMin   = 256
	bufferBytesAhead = 16 << 10 // a busy buffer may read so much at once, whatever it waits for
	bufferBytesIdle  = 64 << 10 // a session that waits keeps no larger buffer unused
)

// buffer holds what was read and not yet used. It grows only when a read has filled it, by doubling, so that a peer has sent at least
// half of what it makes us hold.
type buffer struct {
	data []byte
	r, w int  // data[r:w] is unused
	full bool // the last read has left no room
}

func (b *buffer) len() int { return b.w - b.r }

// front is the unused part.
func (b *buffer) front() []byte { return b.data[b.r:b.w] }

// room is free space to read into; need (more than len) is how many bytes the caller waits for in all.
func (b *buffer) room(need int) []byte {
	if b.r > 0 {
		b.w = copy(b.data, b.front())
		b.r = 0
	}
	if size := min(2*len(b.data), max(need, bufferBytesAhead)); b.full && size > len(b.data) || b.data == nil {
		grown := make([]byte, max(bufferBytesMin, size))
		copy(grown, b.data[:b.w])
		b.data = grown
	}
	return b.data[b.w:]
}

// filled says that n bytes of room have been read.
func (b *buffer) filled(n int) {
	b.w += n
	b.full = b.w == len(b.data)
}

// drop uses up n bytes. An empty buffer that is larger than keep is let go.
func (b *buffer) drop(n, keep int) {
	b.r += n
	if b.r < b.w {
		return
	}
	b.r, b.w = 0, 0
	if len(b.data) > keep {
		*b = buffer{}
	}
}

// isSpare reports whether the buffer is large, and a small one would hold what is in it.
func (b *buffer) isSpare() bool { return len(b.data) > bufferBytesIdle && b.len() <= bufferBytesIdle }

// shrink keeps no more memory than the unused bytes need.
func (b *buffer) shrink() {
	if b.len() == 0 {
		*b = buffer{}
		return
	}
	*b = buffer{data: bytes.Clone(b.front()), w: b.len(), full: true}
}
