package persist

import "slices"

// node is a node of a Sorted's B-tree. All ways down are equally long. Every node but the root has nodeLeast entries or
// more, the root at least one, and none has more than nodeMost.
type node[K, V any] struct {
	own     *owner
	entries []entry[K, V] // ascending
	kids    *kids[K, V]   // nil in a leaf
	lent    bool          // the entries are another node's too
}

// entry has its value first, because one of no size would take room at the end.
type entry[K, V any] struct {
	value V
	key   K
}

// The limits are so far apart that a node which was parted or joined is not at one: else a key that comes and goes would
// do it again each time.
const (
	nodeLeast = 8
	nodeMost  = 24
)

// kids are one more than a node has entries: before, between and after them. There is room for those of a node that has
// one entry too many for a moment.
type kids[K, V any] [nodeMost + 2]*node[K, V]

// growth is one operation under way. It copies every node it changes, except those that own has made.
type growth[K, V any] struct {
	order *order
	own   *owner
	grown bool
}

// mine is n for being changed: n itself if own has made it. The kids of a copy are its own; its entries are still n's, since
// most ways down change those of the last node alone.
//
//go:noinline
func (c *growth[K, V]) mine(n *node[K, V]) *node[K, V] {
	if c.own.owns(n.own) {
		return n
	}
	m := c.made(n.entries, n.below())
	m.lent = true
	return m
}

// ready reports whether the entries may be changed in place. If not, the caller replaces them by a copy.
func (n *node[K, V]) ready() bool {
	lent := n.lent
	n.lent = false
	return !lent
}

// made is a node of these, in one allocation but for the entries, which it keeps; a leaf if below is nil.
//
//go:noinline
func (c *growth[K, V]) made(entries []entry[K, V], below []*node[K, V]) *node[K, V] {
	if below == nil {
		return &node[K, V]{own: c.own, entries: entries}
	}
	x := &struct {
		node[K, V]
		all kids[K, V]
	}{node: node[K, V]{own: c.own, entries: entries}}
	copy(x.all[:], below)
	x.kids = &x.all
	return &x.node
}

// below are the kids of n; nil if it is a leaf.
func (n *node[K, V]) below() []*node[K, V] {
	if n.kids == nil {
		return nil
	}
	return n.kids[:len(n.entries)+1]
}

// top is the root for a tree whose root has come to be n, with one entry too many or too few perhaps.
func (c *growth[K, V]) top(n *node[K, V]) *node[K, V] {
	switch {
	case n == nil:
		return nil
	case len(n.entries) == 0:
		return n.kids[0]
	case len(n.entries) > nodeMost:
		left, mid, right := c.halves(n.entries, n.below())
		return c.made([]entry[K, V]{mid}, []*node[K, V]{left, right})
	}
	return n
}

// halves are nodes of what stands before and after the entry in the middle. They are copies: neither keeps the other in
// memory.
func (c *growth[K, V]) halves(entries []entry[K, V], below []*node[K, V]) (left *node[K, V], mid entry[K, V], right *node[K, V]) {
	i := len(entries) / 2
	var before, after []*node[K, V]
	if below != nil {
		before, after = below[:i+1], below[i+1:]
	}
	return c.made(slices.Clone(entries[:i]), before), entries[i], c.made(slices.Clone(entries[i+1:]), after)
}

// put is n with e in it, which may be one entry too many.
func (c *growth[K, V]) put(n *node[K, V], e *entry[K, V]) *node[K, V] {
	if n == nil {
		c.grown = true
		return c.made([]entry[K, V]{*e}, nil)
	}
	i, found := search(c.order, n.entries, e.key)
	m := c.mine(n)
	switch {
	case found:
		m.entries = replaced(m.ready(), m.entries, i, *e)
	case n.kids == nil:
		c.grown = true
		m.entries = inserted(m.ready(), m.entries, i, *e)
	default:
		kid := c.put(n.kids[i], e)
		m.kids[i] = kid
		if len(kid.entries) > nodeMost {
			left, mid, right := c.halves(kid.entries, kid.below())
			m.entries = inserted(m.ready(), m.entries, i, mid)
			copy(m.kids[i+2:], m.kids[i+1:])
			m.kids[i], m.kids[i+1] = left, right
		}
	}
	return m
}

// drop is n without a key, which may be one entry too few; n unchanged if the key is not there.
func (c *growth[K, V]) drop(n *node[K, V], key K) (out *node[K, V], found bool) {
	i, here := search(c.order, n.entries, key)
	switch {
	case n.kids == nil && !here:
		return n, false
	case n.kids == nil:
		return c.dropAt(n, i), true
	case here: // the entry before it moves into its place
		kid, last := c.dropLast(n.kids[i])
		m := c.mine(n)
		m.entries = replaced(m.ready(), m.entries, i, last)
		return c.mended(m, i, kid), true
	}
	kid, found := c.drop(n.kids[i], key)
	if !found {
		return n, false
	}
	m := c.mine(n)
	return c.mended(m, i, kid), true
}

// dropAt is a leaf without its entry i; nil if it had no other, as only the root can.
func (c *growth[K, V]) dropAt(n *node[K, V], i int) *node[K, V] {
	if len(n.entries) == 1 {
		return nil
	}
	m := c.mine(n)
	m.entries = removed(m.ready(), m.entries, i)
	return m
}

// dropLast is n without its last entry, and that.
func (c *growth[K, V]) dropLast(n *node[K, V]) (*node[K, V], entry[K, V]) {
	i := len(n.entries)
	if n.kids == nil {
		last := n.entries[i-1]
		return c.dropAt(n, i-1), last
	}
	kid, last := c.dropLast(n.kids[i])
	m := c.mine(n)
	return c.mended(m, i, kid), last
}

// mended is m, as mine gave it, with a kid at i. If that has too few entries, it is joined with a neighbour and, where
// that is too much for one node, parted in the middle.
func (c *growth[K, V]) mended(m *node[K, V], i int, kid *node[K, V]) *node[K, V] {
	m.kids[i] = kid
	if len(kid.entries) >= nodeLeast {
		return m
	}
	i = min(i, len(m.entries)-1)
	left, right := m.kids[i], m.kids[i+1]
	entries := slices.Concat(left.entries, m.entries[i:i+1], right.entries)
	below := slices.Concat(left.below(), right.below())
	if len(entries) <= nodeMost {
		m.entries = removed(m.ready(), m.entries, i)
		copy(m.kids[i+1:], m.kids[i+2:])
		m.kids[i] = c.made(entries, below)
		return m
	}
	left, mid, right := c.halves(entries, below)
	m.entries = replaced(m.ready(), m.entries, i, mid)
	m.kids[i], m.kids[i+1] = left, right
	return m
}
