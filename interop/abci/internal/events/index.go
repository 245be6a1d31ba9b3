package events

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"

	"github.com/synodkit/synod/store"
)

// The keys of the index. Heights and parts have 8 bytes and positions 2, all big-endian.
const (
	headKey     = "abci/index/head" // the last height that is complete
	postingKeys = "abci/index/p/"   // by term and height: the rising positions of the items with that term
	undoKeys    = "abci/index/u/"   // by height and part: the terms of the postings in one batch

	batchBytes = 1 << 20

	// TxsMax is the number of transactions that a block may have.
	TxsMax = 1 << 16
)

// Kind says which items a search finds. A block is an item at position 0.
type Kind string

// The kinds are also the types of the reserved tags tx.height and block.height.
const (
	Txs    Kind = "tx"
	Blocks Kind = "block"

	names Kind = "name"
)

// term is a hash, so that values of any length and content make keys of one size. An item has a term
// for its kind, one for each tag, and one for each tag with its value.
type term [16]byte

func (k Kind) term(parts ...string) term {
	text := append(make([]byte, 0, 256), k...)
	for _, part := range parts {
		text = append(binary.AppendUvarint(text, uint64(len(part))), part...)
	}
	hash := sha256.Sum256(text)
	return term(hash[:])
}

func appendNumber(key []byte, n int64) []byte { return binary.BigEndian.AppendUint64(key, uint64(n)) }

func (t term) key(height int64) []byte {
	return appendNumber(append([]byte(postingKeys), t[:]...), height)
}

func undoKey(height, part int64) []byte {
	return appendNumber(appendNumber([]byte(undoKeys), height), part)
}

// indexed returns the tags and values that the application has marked for the index.
func indexed(e pb.Event) iter.Seq2[string, string] {
	return func(yield func(tag, value string) bool) {
		for _, a := range e.Attributes {
			if a.Index && e.Type != "" && a.Key != "" && !yield(e.Type+"."+a.Key, a.Value) {
				return
			}
		}
	}
}

// postings holds the encoded positions of each term in one block.
type postings map[term][]byte

func (p postings) add(t term, position uint16) {
	if list := p[t]; len(list) == 0 || binary.BigEndian.Uint16(list[len(list)-2:]) != position {
		p[t] = binary.BigEndian.AppendUint16(list, position)
	}
}

func (p postings) addItem(k Kind, position uint16, events []pb.Event) {
	p.add(k.term(), position)
	for _, e := range events {
		for tag, value := range indexed(e) {
			p.add(k.term(tag), position)
			p.add(k.term(tag, value), position)
		}
	}
}

// Index is an inverted index in a store. Its writes are not synced: after a crash, call
// [Index.Truncate] with at most [Index.Head], and add the later blocks again.
type Index struct{ Store store.Store }

// Head returns the height of the last block that was added completely, or 0.
func (x Index) Head() (int64, error) {
	switch raw, err := x.Store.Get([]byte(headKey)); {
	case errors.Is(err, store.ErrNotFound):
		return 0, nil
	case err != nil:
		return 0, err
	case len(raw) != 8:
		return 0, fmt.Errorf("the head of the event index has %d bytes, want 8", len(raw))
	default:
		return int64(binary.BigEndian.Uint64(raw)), nil
	}
}

// Add indexes a block above the head. [Index.Lookup] finds it by any of its hashes.
func (x Index) Add(ctx context.Context, height int64, r *pb.FinalizeBlockResponse, hashes ...[]byte) error {
	if len(r.TxResults) > TxsMax {
		return fmt.Errorf("block %d has %d transactions, limit is %d", height, len(r.TxResults), TxsMax)
	}
	p := postings{}
	p.addItem(Blocks, 0, r.Events)
	for i, result := range r.TxResults {
		p.addItem(Txs, uint16(i), result.Events)
	}
	for _, hash := range hashes {
		p.add(names.term(string(hash)), 0)
	}
	batch, part := new(store.Batch), int64(0)
	var undo []byte
	for t, positions := range p {
		batch.PutShared(t.key(height), positions)
		undo = append(undo, t[:]...)
		if batch.SizeBytes() >= batchBytes {
			batch.PutShared(undoKey(height, part), undo)
			if err := x.apply(ctx, batch); err != nil {
				return err
			}
			batch, part, undo = new(store.Batch), part+1, nil
		}
	}
	batch.PutShared(undoKey(height, part), undo)
	batch.Put([]byte(headKey), appendNumber(nil, height))
	return x.apply(ctx, batch)
}

// Lookup returns the height of the block with a hash, or 0.
func (x Index) Lookup(hash []byte) (int64, error) {
	p, err := x.seek(names.term(string(hash)), 1, heightMax)
	return p.height, err
}

// Truncate makes a height the head, and deletes all entries above it.
func (x Index) Truncate(ctx context.Context, head int64) error {
	batch := new(store.Batch)
	batch.Put([]byte(headKey), appendNumber(nil, head))
	if err := x.apply(ctx, batch); err != nil {
		return err
	}
	return x.Delete(ctx, head+1, math.MaxInt64)
}

// Delete removes the entries with from <= height < to. It does not need their blocks.
func (x Index) Delete(ctx context.Context, from, to int64) error {
	if from >= to {
		return nil
	}
	for e, err := range x.Store.Scan(undoKey(from, 0), undoKey(to, 0)) {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		batch, height := new(store.Batch), int64(binary.BigEndian.Uint64(e.Key[len(undoKeys):]))
		for t := range slices.Chunk(e.Value, len(term{})) {
			batch.Delete(term(t).key(height))
		}
		batch.Delete(e.Key)
		if err := x.apply(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

func (x Index) apply(ctx context.Context, batch *store.Batch) error {
	ticket, err := x.Store.Apply(ctx, batch, store.Visible)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}

// posting lists items of one block in rising order.
type posting struct {
	height    int64
	positions []uint16
}

// scan returns the postings of a term with first <= height <= last.
func (x Index) scan(t term, first, last int64) iter.Seq2[posting, error] {
	return func(yield func(posting, error) bool) {
		for e, err := range x.Store.Scan(t.key(first), t.key(last+1)) {
			p := posting{positions: make([]uint16, len(e.Value)/2)}
			if err == nil {
				p.height = int64(binary.BigEndian.Uint64(e.Key[len(e.Key)-8:]))
			}
			for i := range p.positions {
				p.positions[i] = binary.BigEndian.Uint16(e.Value[2*i:])
			}
			if !yield(p, err) {
				return
			}
		}
	}
}

// seek returns the first posting of a scan, or one with height 0.
func (x Index) seek(t term, first, last int64) (posting, error) {
	for p, err := range x.scan(t, first, last) {
		return p, err
	}
	return posting{}, nil
}
