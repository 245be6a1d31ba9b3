package chainsel

import (
	"container/heap"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/stm/persist"
)

// held is one block of the volatile part.
type held[S any] struct {
	block  chain.Block // without its body once that is staged
	seq    uint64      // of arrival
	came   time.Time   // zero if that is not known
	linked bool        // its predecessors reach the selection
	undone bool        // it has been rolled back
	valid  bool        // the ledger has accepted it and all before it; state is the ledger's after it
	state  S
	leaf   int // its index among the leaves, -1 while it has successors here
}

func (h *held[S]) hash() chain.Hash { return h.block.Header.Hash() }
func (h *held[S]) tip() chain.Tip   { return h.block.Header.Tip() }

// blockBytes is what a block counts for against VolatileBytesMax.
func blockBytes(b chain.Block) int { return len(b.Header.Bytes()) + len(b.Body) }

// volatile holds the blocks beside the selection: forks of it, and blocks whose predecessor is not known. It belongs to the selection task;
// shown is the version of it that others see. Links are by hash alone, so blocks move between it and the selection without being relinked.
type volatile[S any] struct {
	max, bytesMax int
	stagedMax     int64
	checksLinks   bool // there is a Config.CheckLink

	by     map[chain.Hash]*held[S]
	kids   map[chain.Hash][]*held[S] // by the predecessor's hash, wherever that is; in order of arrival
	leaves leaves[S]
	bytes  int // in memory
	seq    uint64
	shown  *persist.TrieEdit[chain.Hash, place]

	orphans map[chain.BlockNo][]*held[S] // the blocks that are not linked

	headerBytes int           // the part of bytes that cannot be staged
	staged      int64         // bytes of bodies in the store
	released    []disk.Staged // still in the store, though their blocks have left
}

// place is what others see of a block of the volatile part.
type place struct {
	block  chain.Block
	linked bool
	valid  bool
	state  any
}

func newVolatile[S any](c *Config[S]) *volatile[S] {
	return &volatile[S]{
		max: c.VolatileMax, bytesMax: c.VolatileBytesMax, stagedMax: c.StagedBytesMax, checksLinks: c.CheckLink != nil,
		by: map[chain.Hash]*held[S]{}, kids: map[chain.Hash][]*held[S]{}, shown: trie[place]{}.Edit(),
		orphans: map[chain.BlockNo][]*held[S]{},
	}
}

// add puts in a block that is not there yet. It may leave the volatile part over its limits, until evict.
func (v *volatile[S]) add(b chain.Block, linked bool) *held[S] {
	v.seq++
	h := &held[S]{block: b, seq: v.seq, linked: linked, leaf: -1}
	prev := b.Header.Prev()
	if p := v.by[prev]; p != nil && p.leaf >= 0 {
		heap.Remove(&v.leaves, p.leaf)
	}
	v.by[h.hash()] = h
	v.kids[prev] = append(v.kids[prev], h)
	if len(v.kids[h.hash()]) == 0 {
		heap.Push(&v.leaves, h)
	}
	if !linked {
		n := b.Header.BlockNo()
		v.orphans[n] = append(v.orphans[n], h)
	}
	v.bytes += blockBytes(b)
	v.headerBytes += len(b.Header.Bytes())
	v.show(h)
	return h
}

func (v *volatile[S]) show(h *held[S]) {
	v.shown.Set(h.hash(), place{h.block, h.linked, h.valid, h.state})
}

// accept records the state after a valid block.
func (v *volatile[S]) accept(h *held[S], state S) {
	h.valid, h.state = true, state
	v.show(h)
}

// dropBody frees the memory of a body that is being staged.
func (v *volatile[S]) dropBody(h *held[S]) {
	v.bytes -= len(h.block.Body)
	v.staged += int64(len(h.block.Body))
	h.block.Body = nil
	v.show(h)
}

// link marks a block as reaching the selection.
func (v *volatile[S]) link(h *held[S]) {
	if !h.linked {
		h.linked = true
		v.forgetOrphan(h)
		v.show(h)
	}
}

// remove takes out one block; its successors stay.
func (v *volatile[S]) remove(h *held[S]) {
	prev := h.block.Header.Prev()
	left := slices.DeleteFunc(v.kids[prev], func(k *held[S]) bool { return k == h })
	if len(left) > 0 {
		v.kids[prev] = left
	} else {
		delete(v.kids, prev)
		if p := v.by[prev]; p != nil {
			heap.Push(&v.leaves, p)
		}
	}
	if h.leaf >= 0 {
		heap.Remove(&v.leaves, h.leaf)
	}
	if !h.linked {
		v.forgetOrphan(h)
	}
	delete(v.by, h.hash())
	v.bytes -= blockBytes(h.block)
	v.headerBytes -= len(h.block.Header.Bytes())
	if isStaged(h.block) {
		v.staged -= int64(h.block.Header.Fields().BodySize)
		v.released = append(v.released, disk.Staged{BlockNo: h.tip().BlockNo, Hash: h.hash()})
	}
	v.shown.Delete(h.hash())
}

// removeTree takes out a block and all after it, and shows each to gone first.
func (v *volatile[S]) removeTree(h *held[S], gone func(*held[S])) {
	all := []*held[S]{h}
	for i := 0; i < len(all); i++ {
		all = append(all, v.kids[all[i].hash()]...)
	}
	for _, x := range slices.Backward(all) {
		gone(x)
		v.remove(x)
	}
}

func (v *volatile[S]) forgetOrphan(h *held[S]) {
	n := h.block.Header.BlockNo()
	v.orphans[n] = slices.DeleteFunc(v.orphans[n], func(o *held[S]) bool { return o == h })
	if len(v.orphans[n]) == 0 {
		delete(v.orphans, n)
	}
}

// removeOrphans takes out the blocks with a number that are not linked, and all after them.
func (v *volatile[S]) removeOrphans(n chain.BlockNo, gone func(*held[S])) {
	for len(v.orphans[n]) > 0 {
		v.removeTree(v.orphans[n][0], gone)
	}
}

// tips are the blocks without successors at and after h.
func (v *volatile[S]) tips(h *held[S]) []*held[S] {
	var out []*held[S]
	todo := []*held[S]{h}
	for len(todo) > 0 {
		x := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		kids := v.kids[x.hash()]
		if len(kids) == 0 {
			out = append(out, x)
		}
		todo = append(todo, kids...)
	}
	return out
}

// evict takes out blocks, in the order of the leaves, until staging can meet the limits, and shows each to gone.
func (v *volatile[S]) evict(gone func(*held[S])) {
	v.evictSpare(gone)
	for len(v.by) > v.max || v.headerBytes > v.bytesMax || v.staged+int64(v.bytes-v.bytesMax) > v.stagedMax {
		h := v.leaves.all[0]
		gone(h)
		v.remove(h)
	}
}

// leaves is a heap of the blocks without successors, the oldest arrival on top. Only leaves go, so no chain loses its middle; and a chain that
// somebody still adds to outlives those that were left, however good they are.
type leaves[S any] struct {
	all []*held[S]
}

// Len implements heap.Interface.
func (l *leaves[S]) Len() int { return len(l.all) }

// Less implements heap.Interface.
func (l *leaves[S]) Less(i, j int) bool { return l.all[i].seq < l.all[j].seq }

// Swap implements heap.Interface.
func (l *leaves[S]) Swap(i, j int) {
	l.all[i], l.all[j] = l.all[j], l.all[i]
	l.all[i].leaf, l.all[j].leaf = i, j
}

// Push implements heap.Interface.
func (l *leaves[S]) Push(x any) {
	h := x.(*held[S])
	h.leaf = len(l.all)
	l.all = append(l.all, h)
}

// Pop implements heap.Interface.
func (l *leaves[S]) Pop() any {
	n := len(l.all) - 1
	h := l.all[n]
	l.all[n] = nil
	l.all = l.all[:n]
	h.leaf = -1
	return h
}
