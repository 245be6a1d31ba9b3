package disk

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// Staged names a body that is stored under its block's hash. The block need not be on the chain. If
// it is, and its number has no body, [Chain.Block] reads the staged one. A batch of headers can
// therefore switch to a fork of any size.
type Staged struct {
	BlockNo chain.BlockNo
	Hash    chain.Hash
}

func (d Chain) stagedKey(s Staged) []byte { return append(d.Key('v', s.BlockNo), s.Hash[:]...) }

// Stage adds a staged body to a batch.
func (d Chain) Stage(b *store.Batch, block chain.Block) {
	b.PutShared(d.stagedKey(Staged{block.Header.BlockNo(), block.Header.Hash()}), block.Body)
}

// StagedBlock joins a staged body to its header.
func (d Chain) StagedBlock(h *chain.Header) (chain.Block, error) {
	body, err := d.Store.Get(d.stagedKey(Staged{h.BlockNo(), h.Hash()}))
	if err != nil {
		return chain.Block{}, d.missing("staged body", h.BlockNo(), err)
	}
	b, err := chain.NewBlock(h, body)
	if err != nil {
		return chain.Block{}, d.Corrupt(fmt.Sprintf("staged body %d", h.BlockNo()), err)
	}
	return b, nil
}

// body returns the unchecked body of a header of the chain.
func (d Chain) body(h *chain.Header) ([]byte, error) {
	key := d.Key('b', h.BlockNo())
	body, err := d.Store.Get(key)
	if errors.Is(err, store.ErrNotFound) {
		body, err = d.Store.Get(d.stagedKey(Staged{h.BlockNo(), h.Hash()}))
	}
	if errors.Is(err, store.ErrNotFound) { // it may have moved between the two reads
		body, err = d.Store.Get(key)
	}
	return body, err
}

// Unstage adds the deletion of a staged body to a batch. If its block is on the chain, the batch
// stores the body under its number instead. The chain must not move until the batch is applied.
func (d Chain) Unstage(b *store.Batch, s Staged) error {
	b.Delete(d.stagedKey(s))
	raw, err := d.Store.Get(d.Key('h', s.BlockNo))
	if errors.Is(err, store.ErrNotFound) {
		return nil
	}
	if err != nil {
		return d.missing("header", s.BlockNo, err)
	}
	h, err := d.decode(s.BlockNo, raw)
	if err != nil || h.Hash() != s.Hash {
		return err
	}
	body, err := d.body(h)
	if err != nil {
		return d.missing("body", s.BlockNo, err)
	}
	b.PutShared(d.Key('b', s.BlockNo), body)
	return nil
}

// AllStaged lists the staged bodies.
func (d Chain) AllStaged() (all []Staged, _ error) {
	for e, err := range d.Store.Scan([]byte(Prefix+"v"), []byte(Prefix+"w")) {
		if err != nil {
			return nil, fmt.Errorf("chainsel: listing staged bodies: %w", err)
		}
		name := e.Key[len(Prefix)+1:]
		if len(name) != 8+len(chain.Hash{}) {
			return nil, d.Corrupt(fmt.Sprintf("key %q", e.Key), errors.New("not the key of a staged body"))
		}
		all = append(all, Staged{chain.BlockNo(binary.BigEndian.Uint64(name)), chain.Hash(name[8:])})
	}
	return all, nil
}
