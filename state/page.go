package state

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sync/atomic"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/store"
)

const (
	pageBits  = 4
	fanout    = 1 << pageBits
	bucketMax = 16 // a subtree with up to this many entries is a single page, within bucketBytesMax
)

// position locates a page. Only the start of the path is kept: it puts neighbours next to each other
// on disk, and the hash does the rest.
type position struct {
	prefix uint32
	level  uint8
}

func (p position) depth() int { return int(p.level) * pageBits }

func (p position) child(i int) position {
	return position{p.prefix | uint32(i)<<(32-pageBits)>>p.depth(), p.level + 1}
}

// digit returns the child of the page at p that path leads to.
func (p position) digit(path *chain.Hash) int {
	return int(path[p.level/2]>>(pageBits*(1-p.level%2))) % fanout
}

// node refers to a page. The nil node is the empty subtree.
type node struct {
	summary
	position
	layout  layout
	unsaved atomic.Pointer[subtree] // the page, until a commit has stored it
}

func (n *node) sum() summary {
	if n == nil {
		return summary{}
	}
	return n.summary
}

// newNode returns a node that holds its page in memory.
func newNode(at position, page subtree) *node {
	page.depth = at.depth()
	n := &node{summary: page.summarize()}
	if n.count == 0 {
		return nil
	}
	n.layout = layoutOf(page, n.summary)
	n.place(at)
	n.unsaved.Store(&page)
	return n
}

func (db *DB) pageKey(n *node) []byte {
	b := append(make([]byte, 0, len(db.cfg.Prefix)+6+hashBytes+layoutBytes), db.cfg.Prefix...)
	b = binary.BigEndian.AppendUint32(append(b, 'p'), n.prefix)
	return appendID(append(b, n.level), n)
}

// page returns the page of n. The DB is nil for a tree that lives in memory only.
func (db *DB) page(n *node) (subtree, error) { return db.loadPage(n, true) }

// loadPage is like page. A pass over many pages does not keep them, or it would empty the cache.
func (db *DB) loadPage(n *node, keep bool) (subtree, error) {
	if n == nil {
		return subtree{}, nil
	}
	if p := n.unsaved.Load(); p != nil {
		return *p, nil
	}
	if p := db.cache.get(n); p != nil {
		return *p, nil
	}
	births, body, err := db.readRecord(n)
	if err != nil {
		return subtree{}, err
	}
	if len(births) == 0 {
		return subtree{}, db.readError(n, ErrPruned)
	}
	p, err := db.decodePage(n, body)
	if err == nil && keep {
		db.cache.put(n, &p)
	}
	return p, err
}

// children returns the children of n's page, all nil unless it is a branch.
func (db *DB) children(n *node) (out [fanout]*node, err error) {
	if n.isBranch() {
		var p subtree
		p, err = db.page(n)
		copy(out[:], p.children)
	}
	return out, err
}

func (db *DB) readError(n *node, err error) error {
	return &StorageError{fmt.Sprintf("reading key %x", db.pageKey(n)), err}
}

// readRecord returns a stored page and its births (see prune.go), or no births if it is not stored.
func (db *DB) readRecord(n *node) (births []uint64, body []byte, err error) {
	raw, err := db.store.Get(db.pageKey(n))
	if errors.Is(err, store.ErrNotFound) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, db.readError(n, err)
	}
	r := cbor.NewReader("page", raw)
	births = make([]uint64, r.List(math.MaxInt, 1))
	for i := range births {
		births[i] = r.Uint(math.MaxUint64)
	}
	if err := r.Err(); err != nil {
		return nil, nil, db.readError(n, fmt.Errorf("%w: %w", ErrCorrupt, err))
	}
	return births, r.Rest(), nil
}

func appendBirths(b []byte, births []uint64) []byte {
	b = cbor.AppendArray(b, len(births))
	for _, seq := range births {
		b = cbor.AppendUint(b, seq)
	}
	return b
}

func appendPage(b []byte, p subtree) []byte {
	if p.children == nil {
		return appendEntries(b, p.entries)
	}
	for _, c := range p.children {
		b = appendNode(b, c)
	}
	return b
}

func (db *DB) decodePage(n *node, body []byte) (subtree, error) {
	r, p := cbor.NewReader("page", body), subtree{depth: n.depth()}
	if n.isBranch() {
		p.children = make([]*node, fanout)
		for i := range p.children {
			p.children[i] = readNode(&r, n.child(i))
		}
	} else {
		p.entries = readEntries(&r, bucketMax)
	}
	if err := r.End(); err != nil {
		return subtree{}, db.readError(n, fmt.Errorf("%w: %w", ErrCorrupt, err))
	}
	wrongLayout := n.isBranch() && layoutOf(p, n.summary) != n.layout
	if !p.wellFormed() || p.summarize() != n.summary || wrongLayout {
		return subtree{}, db.readError(n, fmt.Errorf("%w: the page does not match its hash", ErrCorrupt))
	}
	return p, nil
}

func appendNode(b []byte, n *node) []byte {
	b = cbor.AppendUint(b, n.sum().count)
	if n == nil {
		return b
	}
	var id [hashBytes + layoutBytes]byte
	return cbor.AppendBytes(cbor.AppendUint(b, n.bytes), appendID(id[:0], n))
}

func readNode(r *cbor.Reader, at position) *node {
	count := r.Uint(math.MaxUint64)
	if count == 0 {
		return nil
	}
	n := &node{summary: summary{count: count, bytes: r.Uint(math.MaxUint64)}}
	id := r.Bytes(hashBytes + layoutBytes)
	if len(id) < hashBytes {
		r.Fail(cbor.ErrEncoding, "a hash is %d bytes, want %d", len(id), hashBytes)
		return nil
	}
	copy(n.hash[:], id)
	copy(n.layout[:], id[hashBytes:])
	n.place(at)
	return n
}

func appendEntries(b []byte, entries []*entry) []byte {
	b = cbor.AppendArray(b, len(entries))
	for _, e := range entries {
		b = cbor.AppendBytes(cbor.AppendBytes(cbor.AppendArray(b, 2), []byte(e.key)), []byte(e.value))
	}
	return b
}

func readEntries(r *cbor.Reader, most int) []*entry {
	entries := make([]*entry, r.List(most, 3))
	for i := range entries {
		r.Array(2)
		entries[i] = newEntry(r.Bytes(KeyBytesMax), r.Bytes(ValueBytesMax))
	}
	return entries
}
