package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sort"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// Prefix is that of all keys: nobody else may write below it.
const Prefix = "chain/"

// Chain is a chain in a store.
type Chain struct {
	Store   store.Store
	Genesis chain.Hash    // of the chain's network
	Base    chain.BlockNo // as in Ends: nothing older is looked for
}

// Key is where the part of a kind with a number stands.
func (d Chain) Key(kind byte, n chain.BlockNo) []byte {
	return binary.BigEndian.AppendUint64(append([]byte(Prefix), kind), uint64(n))
}

// Header reads the header with a number.
func (d Chain) Header(n chain.BlockNo) (*chain.Header, error) {
	b, err := d.Store.Get(d.Key('h', n))
	if err != nil {
		return nil, d.missing("header", n, err)
	}
	return d.decode(n, b)
}

func (d Chain) decode(n chain.BlockNo, b []byte) (*chain.Header, error) {
	h, err := chain.DecodeHeader(b)
	if err == nil && h.BlockNo() != n {
		err = fmt.Errorf("it has number %d", h.BlockNo())
	}
	if err != nil {
		return nil, d.Corrupt(fmt.Sprintf("header %d", n), err)
	}
	return h, nil
}

// Headers reads those numbered from .. to, both included, which must all be there and linked.
func (d Chain) Headers(from, to chain.BlockNo) ([]*chain.Header, error) {
	out := make([]*chain.Header, 0, min(to-from+1, headersAhead))
	next := from
	for e, err := range d.Store.Scan(d.Key('h', from), d.Key('h', to+1)) {
		if err != nil {
			return nil, fmt.Errorf("chainsel: reading headers from %d: %w", from, err)
		}
		if string(e.Key) != string(d.Key('h', next)) {
			break
		}
		h, err := d.decode(next, e.Value)
		if err != nil {
			return nil, err
		}
		if i := len(out) - 1; i >= 0 && out[i].Hash() != h.Prev() {
			return nil, d.Corrupt(fmt.Sprintf("header %d", next-1), fmt.Errorf("%w: %v, before %v", chain.ErrNotNext, out[i], h))
		}
		out = append(out, h)
		next++
	}
	if next != to+1 {
		return nil, d.missing("header", next, store.ErrNotFound)
	}
	return out, nil
}

// headersAhead is for how many headers memory is taken before one is read.
const headersAhead = 4096

// After is the tip with a number, and the headers after it up to another, linked.
func (d Chain) After(at, to chain.BlockNo) (chain.Tip, []*chain.Header, error) {
	if at == 0 {
		headers, err := d.Headers(1, to)
		if err == nil && len(headers) > 0 && headers[0].Prev() != d.Genesis {
			err = d.Corrupt("header 1", chain.ErrNotNext)
		}
		return chain.Tip{Point: chain.Point{Hash: d.Genesis}}, headers, err
	}
	headers, err := d.Headers(at, to)
	if err != nil {
		return chain.Tip{}, nil, err
	}
	return headers[0].Tip(), headers[1:], nil
}

// Start is the tip of the oldest block, or the genesis.
func (d Chain) Start() (chain.Tip, error) {
	if d.Base == 0 {
		return chain.Tip{Point: chain.Point{Hash: d.Genesis}}, nil
	}
	h, err := d.Header(d.Base)
	if err != nil {
		return chain.Tip{}, err
	}
	return h.Tip(), nil
}

// Block joins a stored body to its header.
func (d Chain) Block(h *chain.Header) (chain.Block, error) {
	body, err := d.body(h)
	if err != nil {
		return chain.Block{}, d.missing("body", h.BlockNo(), err)
	}
	b, err := chain.NewBlock(h, body)
	if err != nil {
		return chain.Block{}, d.Corrupt(fmt.Sprintf("body %d", h.BlockNo()), err)
	}
	return b, nil
}

// Find is the stored block at a point, if its number is at most last's. It costs a reading for each halving of the chain.
func (d Chain) Find(last chain.Tip, p chain.Point) (tip chain.Tip, found bool, err error) {
	if p == (chain.Point{Hash: d.Genesis}) {
		return chain.Tip{Point: p}, d.Base == 0, nil
	}
	if p.Slot > last.Point.Slot {
		return tip, false, nil
	}
	first := max(d.Base, 1)
	var at *chain.Header
	sort.Search(int(last.BlockNo+1-first), func(i int) bool {
		h, bad := d.Header(first + chain.BlockNo(i))
		switch {
		case bad != nil:
			err = bad
			return true
		case h.Slot() < p.Slot:
			return false
		case h.Point() == p:
			at = h
		}
		return true
	})
	if at == nil || err != nil {
		return tip, false, err
	}
	return at.Tip(), true, nil
}

// Move is the batch that replaces the blocks after number at, up to old, by others; anchor is what no rollback passes then.
func (d Chain) Move(at, old chain.BlockNo, blocks []chain.Block, anchor chain.BlockNo) *store.Batch {
	b := new(store.Batch)
	tip := chain.Tip{Point: chain.Point{Hash: d.Genesis}}
	if len(blocks) > 0 {
		tip = blocks[len(blocks)-1].Header.Tip()
	}
	d.put(b, blocks...)
	for n := max(tip.BlockNo, at) + 1; n <= old; n++ {
		b.Delete(d.Key('h', n))
		b.Delete(d.Key('b', n))
	}
	d.End(b, Ends{d.Base, anchor, tip})
	return b
}

// Prune is the batch that deletes the blocks from d.Base up to, but not including, e.Base.
func (d Chain) Prune(e Ends) *store.Batch {
	b := new(store.Batch)
	for n := max(d.Base, 1); n < e.Base; n++ {
		b.Delete(d.Key('b', n))
		b.Delete(d.Key('h', n))
	}
	d.End(b, e)
	return b
}

// put adds blocks to a batch: in the order of their keys, which is what a store takes fastest.
func (d Chain) put(b *store.Batch, blocks ...chain.Block) {
	for _, x := range blocks {
		b.PutShared(d.Key('b', x.Header.BlockNo()), x.Body)
	}
	for _, x := range blocks {
		b.PutShared(d.Key('h', x.Header.BlockNo()), x.Header.Bytes())
	}
}

// errLonely is what Empty finds when all but snapshots is gone.
var errLonely = errors.New("a snapshot without a chain")

// Empty fails if there is something of a chain whose ends are not recorded.
func (d Chain) Empty() error {
	ms, err := d.Snapshots()
	if err != nil {
		return err
	}
	if len(ms) > 0 {
		return d.Corrupt("record", errLonely)
	}
	return d.EndsAt(0)
}

// EndsAt fails if there are headers or bodies beyond a number.
func (d Chain) EndsAt(n chain.BlockNo) error {
	for _, kind := range []byte{'h', 'b'} {
		key, err := d.first(d.Key(kind, n+1), append([]byte(Prefix), kind+1))
		if err != nil {
			return err
		}
		if key != nil {
			return d.Corrupt(fmt.Sprintf("key %q", key), errors.New("beyond the end of the chain"))
		}
	}
	return nil
}

// first is the first key in a range, nil if there is none.
func (d Chain) first(from, to []byte) ([]byte, error) {
	for e, err := range d.Store.Scan(from, to) {
		if err != nil {
			return nil, fmt.Errorf("chainsel: reading: %w", err)
		}
		return e.Key, nil
	}
	return nil, nil
}
