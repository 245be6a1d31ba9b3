package cell

import "hash/maphash"

// fifo is an immutable queue of keys, stored by the numbers of their arrival. Every operation is
// cheap by itself. An amortized queue would not do: a transaction that waits after a pop undoes
// the expensive step, and repeats it at each attempt.
type fifo[K any] struct {
	keys       *trie[uint64, K]
	head, tail uint64 // the numbers of the next pop and of the next push
}

func (q fifo[K]) empty() bool { return q.head == q.tail }

func (q fifo[K]) push(seed maphash.Seed, k K) fifo[K] {
	return fifo[K]{q.keys.with(seed, q.tail, k), q.head, q.tail + 1}
}

func (q fifo[K]) pop(seed maphash.Seed) (k K, rest fifo[K], ok bool) {
	if q.empty() {
		return k, q, false
	}
	k, _ = q.keys.get(seed, q.head)
	return k, fifo[K]{q.keys.without(seed, q.head), q.head + 1, q.tail}, true
}
