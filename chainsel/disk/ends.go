package disk

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// Ends says where the stored chain begins and ends, so that a loss is noticed, and what no rollback passes, so that it stays so after a restart.
type Ends struct {
	Base   chain.BlockNo // the oldest block that is stored; 0 if all are, from the genesis on
	Anchor chain.BlockNo // no rollback goes below it
	Tip    chain.Tip
}

const endsBytes = 8 + 8 + 8 + 8 + 32 + 32

var errEnds = errors.New("not a record of a chain's ends")

func (e Ends) encode(genesis chain.Hash) []byte {
	b := make([]byte, 0, endsBytes)
	for _, n := range []uint64{uint64(e.Base), uint64(e.Anchor), uint64(e.Tip.BlockNo), uint64(e.Tip.Point.Slot)} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	b = append(b, e.Tip.Point.Hash[:]...)
	return append(b, genesis[:]...)
}

func decodeEnds(b []byte) (e Ends, genesis chain.Hash, err error) {
	if len(b) != endsBytes {
		return e, genesis, errEnds
	}
	number := func(i int) uint64 { return binary.BigEndian.Uint64(b[8*i:]) }
	e.Base, e.Anchor = chain.BlockNo(number(0)), chain.BlockNo(number(1))
	e.Tip = chain.Tip{BlockNo: chain.BlockNo(number(2)), Point: chain.Point{Slot: chain.Slot(number(3)), Hash: chain.Hash(b[32:64])}}
	if e.Base > e.Anchor || e.Anchor > e.Tip.BlockNo {
		err = errEnds
	}
	return e, chain.Hash(b[64:]), err
}

func (d Chain) endsKey() []byte { return append([]byte(Prefix), 't') }

// End adds the record of the chain's ends to a batch.
func (d Chain) End(b *store.Batch, e Ends) { b.Put(d.endsKey(), e.encode(d.Genesis)) }

// Ends reads the record of the chain's ends; false if there is no chain.
func (d Chain) Ends() (e Ends, found bool, err error) {
	b, err := d.Store.Get(d.endsKey())
	if errors.Is(err, store.ErrNotFound) {
		return e, false, nil
	}
	if err != nil {
		return e, false, fmt.Errorf("chainsel: reading the chain's ends: %w", err)
	}
	e, genesis, err := decodeEnds(b)
	if err != nil {
		return e, false, d.Corrupt("record", err)
	}
	if genesis != d.Genesis {
		return e, false, d.otherGenesis(genesis)
	}
	return e, true, nil
}

// otherGenesis returns the error for a record that names another genesis. The record is at fault only if block 1 contradicts it.
func (d Chain) otherGenesis(recorded chain.Hash) error {
	if first, err := d.Header(1); err == nil && first.Prev() != recorded {
		return d.Corrupt("record", fmt.Errorf("the chain of genesis %v, but block 1 follows %v", recorded, first.Prev()))
	}
	return fmt.Errorf("%w: it holds the chain of genesis %v, and %v is configured; correct the genesis, or use another store",
		ErrGenesis, recorded, d.Genesis)
}
