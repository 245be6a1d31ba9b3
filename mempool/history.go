package mempool

import "github.com/synodkit/synod/chain"

// past is a transaction whose record is kept for a while, as it was at a tip.
type past struct {
	id chain.Hash
	at chain.Tip
}

// history is the queue in which records of the past are forgotten, oldest first. Private to the sync task.
type history struct {
	chunks [][]past // all but the last have no room left
	head   int      // entries of the first chunk that are forgotten
	size   int
	older  int // entries from before the pool's generation; negative once a newer one is forgotten
	spare  []past
}

// historyChunk is the capacity of a chunk, so that growing copies nothing.
const historyChunk = 200

func (h *history) len() int { return h.size }

func (h *history) push(p past) {
	last := len(h.chunks) - 1
	if last < 0 || len(h.chunks[last]) == historyChunk {
		if h.spare == nil {
			h.spare = make([]past, 0, historyChunk)
		}
		h.chunks, h.spare, last = append(h.chunks, h.spare), nil, last+1
	}
	h.chunks[last] = append(h.chunks[last], p)
	h.size++
}

// pop takes the oldest entries, at least one and at most n. They are valid until the next push.
func (h *history) pop(n int) []past {
	first := h.chunks[0]
	old := first[h.head:min(h.head+n, len(first))]
	h.head, h.size = h.head+len(old), h.size-len(old)
	h.older -= len(old)
	if h.head == historyChunk {
		h.chunks[0] = nil
		h.chunks, h.head, h.spare = h.chunks[1:], 0, first[:0]
	}
	return old
}

// all yields those not yet forgotten, oldest first.
func (h *history) all(yield func(past) bool) {
	from := h.head
	for _, chunk := range h.chunks {
		for _, p := range chunk[from:] {
			if !yield(p) {
				return
			}
		}
		from = 0
	}
}
