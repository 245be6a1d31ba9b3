package state

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sort"

	"github.com/synodkit/synod/chain"
)

// Size limits of an entry.
const (
	KeyBytesMax   = 1 << 10
	ValueBytesMax = 256 << 10
)

// Entry is a key and its value.
type Entry struct{ Key, Value []byte }

// Tree is an immutable map with a Merkle root, cheap to copy. The zero Tree is empty and lives in
// memory only; start from [DB.Empty] for one that can be committed.
type Tree struct {
	db   *DB
	root *node
}

// Root returns the hash of the content in constant time.
func (t Tree) Root() chain.Hash { return t.root.sum().hash }

// Len returns the number of entries.
func (t Tree) Len() uint64 { return t.root.sum().count }

// Get returns a copy of the key's value, or nil if the key is absent. The error is a *StorageError.
func (t Tree) Get(key []byte) ([]byte, error) {
	path := chain.Hash(sha256.Sum256(key))
	for n := t.root; ; {
		p, err := t.db.page(n)
		if err != nil {
			return nil, err
		}
		if n.isBranch() {
			n = p.children[n.digit(&path)]
			continue
		}
		for _, e := range p.entries {
			if e.path == path {
				return []byte(e.value), nil
			}
		}
		return nil, nil
	}
}

// Update returns the tree with the changes, which it copies. An empty value deletes its key, and the
// last change of a key wins. One call with many changes hashes less than many calls. On ErrLimit or
// a *StorageError it returns t.
func (t Tree) Update(changes ...Entry) (Tree, error) {
	entries := make([]*entry, 0, len(changes))
	for _, c := range slices.Backward(changes) {
		if err := checkSize(c); err != nil {
			return t, err
		}
		entries = append(entries, newEntry(c.Key, c.Value))
	}
	root, err := t.update(t.root, position{}, firstOfEach(entries))
	if err != nil {
		return t, err
	}
	return Tree{t.db, root}, nil
}

func checkSize(e Entry) error {
	if len(e.Key) == 0 || len(e.Key) > KeyBytesMax {
		return fmt.Errorf("%w: key is %d bytes, want 1 to %d", ErrLimit, len(e.Key), KeyBytesMax)
	}
	if len(e.Value) > ValueBytesMax {
		return fmt.Errorf("%w: value is %d bytes, limit is %d", ErrLimit, len(e.Value), ValueBytesMax)
	}
	return nil
}

// firstOfEach sorts entries in place and keeps the first of each key.
func firstOfEach(entries []*entry) []*entry {
	slices.SortStableFunc(entries, byPath)
	return slices.CompactFunc(entries, func(a, b *entry) bool { return a.path == b.path })
}

// update applies sorted changes below n. It divides the pages that it changes by their content, and
// leaves the others as they are (see layout).
func (t Tree) update(n *node, at position, changes []*entry) (*node, error) {
	if len(changes) == 0 {
		return n, nil
	}
	p, err := t.db.page(n)
	if err != nil {
		return nil, err
	}
	if !n.isBranch() {
		changes = firstOfEach(slices.Concat(changes, p.entries))
		changes = slices.DeleteFunc(changes, func(e *entry) bool { return e.value == "" })
		if sizeOf(changes).fitsBucket() {
			return newNode(at, subtree{entries: slices.Clone(changes)}), nil
		}
	}
	branch := subtree{children: make([]*node, fanout)}
	copy(branch.children, p.children)
	for i, child := range branch.children {
		end := sort.Search(len(changes), func(j int) bool { return at.digit(&changes[j].path) > i })
		if branch.children[i], err = t.update(child, at.child(i), changes[:end]); err != nil {
			return nil, err
		}
		changes = changes[end:]
	}
	if n = newNode(at, branch); !n.sum().fitsBucket() {
		return n, nil
	}
	entries, err := t.collect(branch)
	return newNode(at, subtree{entries: entries}), err
}

var errStopped = errors.New("iteration stopped")

// All yields copies of all entries in the order of their keys' hashes. An error ends the iteration.
// The tree is not pruned while the iteration runs.
func (t Tree) All() iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		defer t.Pin()()
		err := t.walk(t.whole(), func(e *entry) bool { return yield(Entry{[]byte(e.key), []byte(e.value)}, nil) })
		if err != nil && err != errStopped {
			yield(Entry{}, err)
		}
	}
}

func (t Tree) whole() subtree { return subtree{children: []*node{t.root}} }

// expand replaces a view of a single child with that child's page.
func (t Tree) expand(s subtree) (subtree, error) {
	if len(s.children) == 1 {
		return t.db.page(s.children[0])
	}
	return s, nil
}

func (t Tree) walk(s subtree, visit func(*entry) bool) error {
	for _, e := range s.entries {
		if !visit(e) {
			return errStopped
		}
	}
	for _, child := range s.children {
		p, err := t.db.loadPage(child, false)
		if err == nil {
			err = t.walk(p, visit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t Tree) collect(s subtree) (entries []*entry, err error) {
	err = t.walk(s, func(e *entry) bool { entries = append(entries, e); return true })
	return entries, err
}
