package keyindex

import (
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
)

const (
	itemsMax = 32 // of a node
	rootID   = "0"
	lastID   = "n" // the entry that counts the IDs in use

	leafTag, branchTag = 'l', 'b'
)

// Store holds the nodes. The empty value stands for an absent entry.
type Store interface {
	Get(key string) string
	Set(key, value string)
}

// Index is the set below a prefix of a store. Keys have less than 64 KiB.
type Index struct {
	Store  Store
	Prefix string
}

// item is a key in a leaf. In a branch it is a child with the lower bound of its keys; the first
// child also takes all lower keys.
type item struct{ key, child string }

type node struct {
	branch bool
	items  []item
}

func (x Index) load(id string) (n node) {
	raw := x.Store.Get(x.Prefix + id)
	if raw == "" {
		return n
	}
	n.branch, n.items, raw = raw[0] == branchTag, make([]item, 0, itemsMax+1), raw[1:]
	for raw != "" {
		var it item
		it.key, raw = cutText(raw)
		if n.branch {
			it.child, raw = cutText(raw)
		}
		n.items = append(n.items, it)
	}
	return n
}

func (x Index) save(id string, n node) {
	if len(n.items) == 0 {
		x.Store.Set(x.Prefix+id, "")
		return
	}
	raw := append(make([]byte, 0, 2048), leafTag)
	if n.branch {
		raw[0] = branchTag
	}
	for _, it := range n.items {
		raw = appendText(raw, it.key)
		if n.branch {
			raw = appendText(raw, it.child)
		}
	}
	x.Store.Set(x.Prefix+id, string(raw))
}

func appendText(b []byte, text string) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(text))), text...)
}

func cutText(raw string) (text, rest string) {
	end := 2 + int(raw[0])<<8 + int(raw[1])
	return raw[2:end], raw[end:]
}

// create stores a node under a new ID, and returns the item for its parent.
func (x Index) create(n node) item {
	last, _ := strconv.ParseUint(x.Store.Get(x.Prefix+lastID), 10, 64) // 0 if absent
	id := strconv.FormatUint(last+1, 10)
	x.Store.Set(x.Prefix+lastID, id)
	x.save(id, n)
	return item{n.items[0].key, id}
}

// find returns the position of a key in a leaf, or of the child that covers it in a branch.
func (n node) find(key string) (i int, found bool) {
	byKey := func(it item, key string) int { return strings.Compare(it.key, key) }
	if !n.branch {
		return slices.BinarySearchFunc(n.items, key, byKey)
	}
	if i, found = slices.BinarySearchFunc(n.items[1:], key, byKey); found {
		i++
	}
	return i, false
}

// Insert adds a key, unless it is there.
func (x Index) Insert(key string) {
	if right, split := x.insert(rootID, key); split {
		x.save(rootID, node{true, []item{x.create(x.load(rootID)), right}})
	}
}

func (x Index) insert(id, key string) (right item, split bool) {
	n, added := x.load(id), item{key: key}
	i, found := n.find(key)
	if found {
		return item{}, false
	}
	if n.branch {
		if added, split = x.insert(n.items[i].child, key); !split {
			return item{}, false
		}
		i++
	}
	n.items = slices.Insert(n.items, i, added)
	if split = len(n.items) > itemsMax; split {
		right = x.create(node{n.branch, n.items[itemsMax/2:]})
		n.items = n.items[:itemsMax/2]
	}
	x.save(id, n)
	return right, split
}

// Delete removes a key, if it is there.
func (x Index) Delete(key string) {
	if x.remove(rootID, key) {
		x.Store.Set(x.Prefix+lastID, "")
	}
}

func (x Index) remove(id, key string) (emptied bool) {
	n := x.load(id)
	i, gone := n.find(key)
	if n.branch {
		gone = x.remove(n.items[i].child, key)
	}
	if gone {
		n.items = slices.Delete(n.items, i, i+1)
		x.save(id, n)
	}
	return gone && len(n.items) == 0
}

// Seek returns the next few keys that are not below from, in order. It returns none at the end.
func (x Index) Seek(from string) []string { return x.seek(rootID, from) }

func (x Index) seek(id, from string) (keys []string) {
	n := x.load(id)
	i, _ := n.find(from)
	for _, it := range n.items[i:] {
		if !n.branch {
			keys = append(keys, it.key)
		} else if keys = x.seek(it.child, from); keys != nil {
			break
		}
	}
	return keys
}

// SeekBelow returns the next few keys that are below to, in descending order. It returns none at the end.
func (x Index) SeekBelow(to string) []string { return x.seekBelow(rootID, to) }

func (x Index) seekBelow(id, to string) (keys []string) {
	n := x.load(id)
	end, _ := n.find(to)
	if n.branch {
		end++ // the child that covers the bound may have lower keys
	}
	for _, it := range slices.Backward(n.items[:end]) {
		if !n.branch {
			keys = append(keys, it.key)
		} else if keys = x.seekBelow(it.child, to); keys != nil {
			break
		}
	}
	return keys
}
