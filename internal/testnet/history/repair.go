package history

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

const (
	// releasedWordsMax is how many kinds and values of an item release v0.10.0 has indexed.
	releasedWordsMax = 1024
	// repairBlocks is how many blocks are repaired between two records of the progress.
	repairBlocks = 16
)

// getOrNil returns nil for a key that the store lacks.
func (x *Index) getOrNil(key []byte) ([]byte, error) {
	value, err := x.cfg.Store.Get(key)
	if errors.Is(err, store.ErrNotFound) {
		return nil, nil
	}
	return value, err
}

// loadUnrepaired returns the height up to which the blocks of a stored span may lack keys.
func (x *Index) loadUnrepaired(storedSpan []byte) (chain.BlockNo, error) {
	spanCopy, err := x.getOrNil([]byte(spanCopyKey))
	if err != nil {
		return 0, err
	}
	height, err := x.getOrNil([]byte(unrepairedKey))
	if err != nil || len(height) != 8 || !bytes.Equal(spanCopy, storedSpan) {
		return math.MaxUint64, err
	}
	return chain.BlockNo(binary.BigEndian.Uint64(height)), nil
}

func putUnrepaired(batch *store.Batch, height chain.BlockNo) {
	batch.Put([]byte(unrepairedKey), binary.BigEndian.AppendUint64(nil, uint64(height)))
}

// repair adds the keys that release v0.10.0 has left out of the newest blocks with since < height <= top,
// and returns the next top. It changes no item and deletes nothing, so readers go on meanwhile. The newest
// blocks come first, because streams resume there.
func (x *Index) repair(ctx context.Context, since, top chain.BlockNo) (chain.BlockNo, error) {
	for range repairBlocks {
		block, err := x.newestBlock(word{}.term(), since, top)
		if err != nil {
			return top, err
		}
		if len(block.numbers) == 0 {
			top = 0
			break
		}
		if err := x.repairBlock(ctx, block); err != nil {
			return top, err
		}
		top = block.height - 1
	}
	batch := new(store.Batch)
	putUnrepaired(batch, top)
	return top, x.apply(ctx, batch)
}

func (x *Index) repairBlock(ctx context.Context, block matches) error {
	words, err := x.doubtfulWords(block)
	if err != nil {
		return err
	}
	missing := blockWords{numbers: map[word][]byte{}}
	for _, w := range words.order {
		stored, err := x.numbersIn(block.height, []term{w.term()})
		if err != nil {
			return err
		}
		if all := union(stored, decodeNumbers(words.numbers[w])); len(all) > len(stored) {
			for _, number := range all {
				missing.add(w, number)
			}
		}
	}
	if len(missing.order) == 0 {
		return nil
	}
	parts := uint32(0)
	for _, err := range x.cfg.Store.Scan(recordKey(block.height, termsRecord, 0), blockKey(block.height+1)) {
		if err != nil {
			return err
		}
		parts++
	}
	batch, err := x.putWords(ctx, new(store.Batch), block.height, missing, parts)
	if err != nil || batch.Len() == 0 {
		return err
	}
	return x.apply(ctx, batch)
}

// doubtfulWords returns the words of a block's items that may lack keys. It reads the stored items, since the
// ledger may no longer describe the transactions of an old version.
func (x *Index) doubtfulWords(block matches) (blockWords, error) {
	words := blockWords{numbers: map[word][]byte{}}
	for _, number := range block.numbers {
		raw, err := x.getOrNil(recordKey(block.height, itemRecord, number))
		if err != nil {
			return words, err
		}
		item, err := decodeItem(&x.cfg.Genesis, place{block.height, number}, raw)
		if err != nil {
			continue // a damaged item fails the pages that have it, and must not stop the whole history
		}
		if e := (Entry{Tx: item.Tx, From: item.From, Receipt: item.Receipt}); x.mayLackKeys(e) {
			x.addWords(&words, e, number)
		}
	}
	return words, nil
}

// mayLackKeys reports whether an entry is a mark, has many words, or spells an address in another way.
func (x *Index) mayLackKeys(e Entry) bool {
	values := []string{e.From}
	for _, event := range e.Receipt.Events {
		_, more := event.Exact()
		values = append(values, more...)
	}
	respelled := func(value string) bool {
		canonical, err := x.cfg.Canonical(value)
		return err == nil && canonical != value
	}
	return isMark(e.Tx, e.Receipt) || len(e.Receipt.Events)+len(values) > releasedWordsMax || slices.ContainsFunc(values, respelled)
}
