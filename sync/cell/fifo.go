package cell

// fifo is an immutable queue of keys. Every operation takes logarithmic time by itself. An amortized
// queue would not do: a transaction that waits after a pop undoes the expensive step, and repeats it
// at each attempt. Its shape depends only on its length, so an stm.Model finds equal queues equal.
type fifo[K any] struct {
	keys   *braunTree[K]
	length int
}

func (q fifo[K]) empty() bool { return q.length == 0 }

func (q fifo[K]) push(k K) fifo[K] { return fifo[K]{q.keys.appended(q.length, k), q.length + 1} }

func (q fifo[K]) pop() (k K, rest fifo[K], ok bool) {
	if q.empty() {
		return k, q, false
	}
	return q.keys.first, fifo[K]{q.keys.withoutFirst(), q.length - 1}, true
}

// braunTree is an immutable sequence; nil is the empty one. The keys at positions 1, 3, 5 and so on
// are in odd, and those at 2, 4, 6 and so on in even.
type braunTree[K any] struct {
	first     K
	odd, even *braunTree[K]
}

// appended returns t, which has length keys, with k at its end.
func (t *braunTree[K]) appended(length int, k K) *braunTree[K] {
	switch {
	case length == 0:
		return &braunTree[K]{first: k}
	case length%2 == 1:
		return &braunTree[K]{t.first, t.odd.appended(length/2, k), t.even}
	}
	return &braunTree[K]{t.first, t.odd, t.even.appended(length/2-1, k)}
}

// withoutFirst moves every key forward by one position, so odd and even change places.
func (t *braunTree[K]) withoutFirst() *braunTree[K] {
	if t.odd == nil {
		return nil
	}
	return &braunTree[K]{t.odd.first, t.even, t.odd.withoutFirst()}
}
