package stamps

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm/persist"
)

// State holds the slot in which each digest was stamped. It is sorted, so equal states have equal encodings.
type State = persist.Sorted[chain.Hash, chain.Slot]

const digestBytes = len(chain.Hash{})

var errStamped = errors.New("stamps: the digest has a stamp")

// ledger implements bftchain.Ledger. A transaction is a digest, and a body is a run of digests.
type ledger struct{}

func (ledger) Parse(raw []byte) (chain.Hash, error) {
	if len(raw) != digestBytes {
		return chain.Hash{}, fmt.Errorf("stamps: a digest has %d bytes, want %d", len(raw), digestBytes)
	}
	return chain.Hash(raw), nil
}

func (ledger) Check(s State, digest chain.Hash) (State, error) { return stamp(s, digest, 0) }

func (ledger) Body(txs [][]byte) []byte { return slices.Concat(txs...) }

func (ledger) Transactions(b chain.Block) ([][]byte, error) {
	return slices.Collect(slices.Chunk(b.Body, digestBytes)), nil
}

func (l ledger) Apply(s State, b chain.Block) (State, error) {
	for raw := range slices.Chunk(b.Body, digestBytes) {
		digest, err := l.Parse(raw)
		if err == nil {
			s, err = stamp(s, digest, b.Header.Slot())
		}
		if err != nil {
			return s, err
		}
	}
	return s, nil
}

func stamp(s State, digest chain.Hash, slot chain.Slot) (State, error) {
	if _, found := s.Get(digest); found {
		return s, errStamped
	}
	return s.Set(digest, slot), nil
}

func (ledger) Encode(s State) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for digest, slot := range s.All() {
			if !yield(binary.BigEndian.AppendUint64(digest[:], uint64(slot))) {
				return
			}
		}
	}
}

func (ledger) Decode(r io.Reader, _ chain.Block) (s State, _ error) {
	for {
		var entry [digestBytes + 8]byte
		if _, err := io.ReadFull(r, entry[:]); err == io.EOF {
			return s, nil
		} else if err != nil {
			return s, err
		}
		s = s.Set(chain.Hash(entry[:digestBytes]), chain.Slot(binary.BigEndian.Uint64(entry[digestBytes:])))
	}
}
