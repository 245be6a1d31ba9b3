package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync/atomic"

	"github.com/synodkit/synod/env"
)

// PrefixBytesMax bounds the prefix of [Under]. The prefixes of nested calls count together.
const PrefixBytesMax = 256

// Under returns the part of st whose keys begin with prefix, as a store of its own. Use it to give each of
// two pools, chains or replicas its own keys in one store. End the prefix with a separator, as in
// "orders/", so that no prefix begins with another. The prefix is stored, so it must never change.
//
// The batches of st and of all its parts take effect in one order. The prefix does not count against
// [KeyBytesMax] or [BatchBytesMax]. Close ends only the part, and leaves st open. If [Restore] has marked
// st, [CheckRestored] also reports the mark for the part.
//
// Under panics if st is nil, or if the prefix is longer than [PrefixBytesMax].
func Under(st Store, prefix string) Store {
	if st == nil {
		panic("store: Under needs a store")
	}
	p := &part{parent: st, prefix: prefix, depth: len(prefix)}
	if outer, ok := st.(interface{ prefixBytes() int }); ok {
		p.depth += outer.prefixBytes()
	}
	if p.depth > PrefixBytesMax {
		panic(fmt.Sprintf("store: Under: the prefix %q makes %d bytes, limit is %d", prefix, p.depth, PrefixBytesMax))
	}
	return p
}

// part is the result of Under.
type part struct {
	parent Store
	prefix string
	depth  int // bytes of prefix and of the parent's prefixes
	closed atomic.Bool

	finish atomic.Pointer[func() error] // waits until the batches that were only Queued are Visible
}

func (p *part) prefixBytes() int { return p.depth }

// Beneath tells package internal/keyclaim which keys these are.
func (p *part) Beneath() (parent any, prefix string) { return p.parent, p.prefix }

func (p *part) key(key []byte) []byte {
	return append(append(make([]byte, 0, len(p.prefix)+len(key)), p.prefix...), key...)
}

func (p *part) Get(key []byte) ([]byte, error) {
	switch {
	case p.closed.Load():
		return nil, ErrClosed
	case len(key) == 0: // the parent's key that equals the prefix is not in the part
		return nil, ErrNotFound
	}
	value, err := p.parent.Get(p.key(key))
	if string(key) == restoredKey && errors.Is(err, ErrNotFound) {
		return p.parent.Get(key) // a part of a restored store lacks the same votes as the whole
	}
	return value, err
}

func (p *part) Scan(from, to []byte) iter.Seq2[Entry, error] {
	if len(from) == 0 {
		from = []byte{0} // the first key that is not empty
	}
	from, to = p.key(from), p.end(to)
	return func(yield func(Entry, error) bool) {
		for e, err := range p.parent.Scan(from, to) {
			if p.closed.Load() {
				break
			}
			if err == nil {
				e.Key = e.Key[len(p.prefix):]
			}
			if !yield(e, err) || err != nil {
				return
			}
		}
		if p.closed.Load() {
			yield(Entry{}, ErrClosed)
		}
	}
}

// end returns the parent's bound for a scan that ends at to.
func (p *part) end(to []byte) []byte {
	if len(to) > 0 {
		return p.key(to)
	}
	end := []byte(p.prefix)
	for bytes.HasSuffix(end, []byte{0xff}) {
		end = end[:len(end)-1]
	}
	if len(end) > 0 {
		end[len(end)-1]++
	}
	return end
}

func (p *part) Apply(ctx context.Context, b *Batch, d Durability) (*Ticket, error) {
	if err := b.Freeze(); err != nil {
		return nil, err
	}
	if p.closed.Load() {
		return nil, ErrClosed
	}
	prefixed := &Batch{ops: make([]Op, 0, b.Len())}
	for op := range b.Ops() {
		op.Key = p.key(op.Key)
		prefixed.addStored(op)
	}
	if d == Queued {
		finish := func() error { return awaitVisible(env.WithoutCancel(ctx), p.parent) }
		p.finish.Store(&finish)
	}
	return p.parent.Apply(ctx, prefixed, d)
}

func (p *part) Close() error {
	finish := p.finish.Load()
	if p.closed.Swap(true) || finish == nil {
		return nil
	}
	if err := (*finish)(); !errors.Is(err, ErrClosed) { // a closed parent has finished its queue
		return err
	}
	return nil
}

// awaitVisible waits until all batches that st has accepted are Visible.
func awaitVisible(ctx context.Context, st Store) error {
	ticket, err := st.Apply(ctx, new(Batch), Visible)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}

func (p *part) Disk() *Disk { return p.parent.Disk() }
