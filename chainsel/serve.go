package chainsel

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/internal/loadcache"
	"github.com/synodkit/synod/stm"
)

// rangeMax is the length of the longest range. Peers ask for so many blocks, so it is no setting.
const rangeMax = 256

func (c *database[S]) Block(ctx context.Context, p chain.Point) (chain.Block, error) {
	for b, err := range c.Range(ctx, p, p) {
		return b, err
	}
	return chain.Block{}, c.absent(p)
}

func (c *database[S]) At(ctx context.Context, n chain.BlockNo) (*chain.Header, error) {
	return readStored(ctx, c, func(d disk.Chain) (*chain.Header, error) { return c.at(ctx, d.Base, n) })
}

func (c *database[S]) at(ctx context.Context, base, n chain.BlockNo) (*chain.Header, error) {
	frag := c.sel.Load(ctx).Fragment
	switch {
	case n == 0 || n < base || n > frag.Tip().BlockNo:
		return nil, fmt.Errorf("%w: block %d", ErrNotFound, n)
	case n > frag.Anchor().BlockNo:
		return frag.At(int(n-frag.Anchor().BlockNo) - 1), nil
	}
	if at := frag.Anchor(); n == at.BlockNo {
		h, err := c.disk.Header(n)
		if err == nil && h.Tip() != at {
			err = c.disk.Corrupt(fmt.Sprintf("header %d", n), fmt.Errorf("%v instead of %v", h, at))
		}
		return h, err
	}
	headers, err := c.disk.Headers(n, n+1) // no rollback reaches them any more; the later one vouches for the earlier
	if err != nil {
		return nil, err
	}
	return headers[0], nil
}

func (c *database[S]) Range(ctx context.Context, from, to chain.Point) iter.Seq2[chain.Block, error] {
	return func(yield func(chain.Block, error) bool) {
		headers, err := readStored(ctx, c, func(d disk.Chain) ([]*chain.Header, error) { return c.headers(ctx, d, from, to) })
		for _, h := range headers {
			if err = ctx.Err(); err != nil {
				err = context.Cause(ctx)
				break
			}
			var b chain.Block
			if b, err = c.body(ctx, h); err != nil || !yield(b, nil) {
				break
			}
		}
		if err != nil {
			yield(chain.Block{}, err)
		}
	}
}

func (c *database[S]) absent(p chain.Point) error { return fmt.Errorf("%w: block %v", ErrNotFound, p) }

// headers are those of a range.
func (c *database[S]) headers(ctx context.Context, d disk.Chain, from, to chain.Point) ([]*chain.Header, error) {
	if to.Slot < from.Slot {
		return nil, c.absent(to)
	}
	var sel *selection[S]
	newest, err := stm.Atomically(ctx, func(tx *stm.Tx) (headers []*chain.Header, err error) {
		sel = c.sel.Get(tx)
		return c.recent(sel, c.volatile.Get(tx), from, to)
	})
	if err != nil {
		return nil, err
	}
	if n := len(newest); n == 0 || newest[n-1].Point() != from {
		// The range starts before the fragment: the rest of it never changes.
		end := sel.Fragment.Anchor()
		if n == 0 {
			var ok bool
			if end, ok, err = d.Find(end, to); err != nil || !ok || end.BlockNo == 0 {
				return nil, orAbsent(err, c.absent(to))
			}
		}
		start, ok, err := d.Find(end, from)
		if err != nil || !ok || start.BlockNo == 0 {
			return nil, orAbsent(err, c.absent(from))
		}
		if count := int(end.BlockNo-start.BlockNo) + 1 + n; count > rangeMax {
			return nil, c.tooLong()
		}
		old, err := c.disk.Headers(start.BlockNo, end.BlockNo)
		if err != nil {
			return nil, err
		}
		slices.Reverse(old)
		newest = append(newest, old...)
	}
	slices.Reverse(newest)
	return newest, nil
}

func (c *database[S]) tooLong() error {
	return fmt.Errorf("%w: a range of more than %d blocks", ErrLimit, rangeMax)
}

func orAbsent(err, absent error) error {
	if err != nil {
		return err
	}
	return absent
}

// recent are the headers from to back to from, newest first, as far as they are in memory: down to from or to the first block after the
// selection's anchor. None if to is not in memory.
func (c *database[S]) recent(sel *selection[S], vol trie[place], from, to chain.Point) ([]*chain.Header, error) {
	var out []*chain.Header
	for at := to.Hash; ; {
		h := c.inMemory(sel, vol, at)
		if h == nil {
			if i, ok := sel.find(at); len(out) > 0 && !(ok && i < 0) {
				return nil, c.absent(from) // a fork whose start is not here
			}
			return out, nil
		}
		if len(out) == 0 && h.Point() != to || h.Slot() < from.Slot {
			return nil, c.absent(from)
		}
		if out = append(out, h); len(out) > rangeMax {
			return nil, c.tooLong()
		}
		if h.Point() == from {
			return out, nil
		}
		at = h.Prev()
	}
}

func (c *database[S]) inMemory(sel *selection[S], vol trie[place], hash chain.Hash) *chain.Header {
	if i, ok := sel.find(hash); ok {
		if i < 0 {
			return nil
		}
		return sel.Fragment.At(i)
	}
	if p, ok := vol.Get(hash); ok {
		return p.block.Header
	}
	return nil
}

// body finds the block of a header that was here a moment ago. A block that leaves the selection is in the volatile part before it leaves the
// disk, so looking there, on the disk and there again misses none that is kept.
func (c *database[S]) body(ctx context.Context, h *chain.Header) (chain.Block, error) {
	if b := c.sel.Load(ctx).newest; b.Header != nil && b.Header.Hash() == h.Hash() {
		return b, nil
	}
	for range 2 {
		if p, ok := c.volatile.Load(ctx).Get(h.Hash()); ok {
			if b, err := c.whole(p.block); err == nil { // a staged body may have just left
				return b, nil
			}
		}
		stored, err := c.disk.Header(h.BlockNo())
		if err == nil && stored.Hash() == h.Hash() {
			read := func(context.Context) (chain.Block, error) { return c.disk.Block(stored) }
			if b, err := c.served.Get(ctx, h.Hash(), read); err == nil {
				return b, nil
			}
		}
	}
	b, err := c.lost(ctx, h)
	if err != nil && h.BlockNo() < c.base.Load(ctx).BlockNo {
		err = c.absent(h.Point())
	}
	return b, err
}

// Peers that catch up together ask for the same stored blocks, which are then read and hashed once.
const (
	servedBytesMax   = 4 << 20
	servedEntryBytes = 16 << 10 // the least that a block counts for, which bounds the number of entries
	servedFor        = 2 * time.Second
)

func newServedCache() *loadcache.Cache[chain.Hash, chain.Block] {
	weigh := func(b chain.Block) int { return max(len(b.Body), servedEntryBytes) }
	return loadcache.New[chain.Hash](loadcache.Config[chain.Block]{Capacity: servedBytesMax, TTL: servedFor, Weigh: weigh})
}

// lost tells a block that has left from one that is unreadable.
func (c *database[S]) lost(ctx context.Context, h *chain.Header) (chain.Block, error) {
	sel := c.sel.Load(ctx)
	if _, ok := sel.find(h.Hash()); !ok && h.BlockNo() > sel.Fragment.Anchor().BlockNo {
		return chain.Block{}, c.absent(h.Point())
	}
	stored, err := c.disk.Header(h.BlockNo())
	if err != nil {
		return chain.Block{}, err
	}
	b, err := c.disk.Block(stored)
	if err == nil && stored.Hash() != h.Hash() {
		err = c.absent(h.Point())
	}
	return b, err
}

func (c *database[S]) BlockAt(ctx context.Context, n chain.BlockNo) (chain.Block, error) {
	h, err := c.At(ctx, n)
	if err != nil {
		return chain.Block{}, err
	}
	return c.body(ctx, h)
}
