package txindex

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Config names the chain to index. All fields are required.
type Config struct {
	Store        store.Store // also holds the chain
	Fragment     func(*stm.Tx) chain.Fragment
	Base         func(*stm.Tx) chain.Tip
	BlockAt      func(context.Context, chain.BlockNo) (chain.Block, error)
	Transactions func(chain.Block) ([][]byte, error)
}

// Index maps transactions to blocks. It implements mempool.Index.
type Index struct {
	cfg  Config
	span *stm.Var[span] // changes once the store shows the change

	// These belong to Run.
	pruned     chain.BlockNo // no list is stored below it
	unreadable mark          // the block at which the backward extension has stopped
}

// lagMax is how many blocks beyond the fragment an index may lack at Open. With more it starts again
// from the tip, because the mempool waits until the tip is indexed.
const lagMax = 1024

// Open resumes the stored index, or begins one at the tip.
func Open(ctx context.Context, cfg Config) (*Index, error) {
	f, err := stm.Query(ctx, cfg.Fragment)
	if err != nil {
		return nil, err
	}
	raw, err := cfg.Store.Get([]byte(spanKey))
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return nil, fmt.Errorf("node: opening the transaction index: %w", err)
	}
	s := emptyAt(f.Tip())
	if len(raw) == 2*markBytes {
		if last := decodeMark(raw[markBytes:]); last.number+lagMax >= f.Anchor().BlockNo {
			s = span{decodeMark(raw), last}
		}
	}
	return &Index{cfg: cfg, span: stm.NewVar(s).Label("node.txindex")}, nil
}

func emptyAt(t chain.Tip) span { return span{markOf(t), markOf(t)} }

// From returns the oldest block in which Lookup finds transactions.
func (ix *Index) From(tx *stm.Tx) chain.BlockNo {
	return max(ix.span.Get(tx).before.number+1, ix.cfg.Base(tx).BlockNo)
}

// Reached reports whether the selected chain is indexed up to a height, or to its tip.
func (ix *Index) Reached(tx *stm.Tx, height chain.BlockNo) bool {
	last, f := ix.span.Get(tx).last, ix.cfg.Fragment(tx)
	if last.number < min(height, f.Tip().BlockNo) {
		return false
	}
	at, err := ix.selected(f, last.number)
	return err == nil && markOf(at) == last
}

// Lookup returns the selected block that holds a transaction, or the zero Tip.
func (ix *Index) Lookup(tx *stm.Tx, id chain.Hash) (chain.Tip, error) {
	ix.span.Get(tx) // wakes a waiting transaction when entries change
	entry, err := ix.cfg.Store.Get(entryKey(id[:]))
	switch {
	case errors.Is(err, store.ErrNotFound):
		return chain.Tip{}, nil
	case err != nil:
		return chain.Tip{}, fmt.Errorf("node: reading the transaction index: %w", err)
	case len(entry) != entryBytes:
		return chain.Tip{}, fmt.Errorf("node: the index entry of transaction %v has %d bytes, want %d", id, len(entry), entryBytes)
	}
	at, err := ix.selected(ix.cfg.Fragment(tx), chain.BlockNo(binary.BigEndian.Uint64(entry)))
	if err != nil || !bytes.HasPrefix(markOf(at).encode(), entry) {
		return chain.Tip{}, err
	}
	return at, nil
}

// selected returns a block of the chain that ends in f, or the zero Tip if it is not stored.
func (ix *Index) selected(f chain.Fragment, n chain.BlockNo) (chain.Tip, error) {
	switch anchor := f.Anchor(); {
	case n > f.Tip().BlockNo:
		return chain.Tip{}, nil
	case n > anchor.BlockNo:
		return f.At(int(n-anchor.BlockNo) - 1).Tip(), nil
	case n == anchor.BlockNo:
		return anchor, nil
	}
	raw, err := ix.cfg.Store.Get(disk.Chain{}.Key('h', n))
	if errors.Is(err, store.ErrNotFound) {
		return chain.Tip{}, nil
	}
	var h *chain.Header
	if err == nil {
		h, err = chain.DecodeHeader(raw)
	}
	if err != nil {
		return chain.Tip{}, fmt.Errorf("node: reading header %d: %w", n, err)
	}
	return h.Tip(), nil
}
