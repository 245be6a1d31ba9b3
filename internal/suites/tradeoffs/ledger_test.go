//go:build wide

package tradeoffs

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/mempool"
)

const (
	validatorsMax = 32
	epochSlots    = 12
)

// state has the stake of this epoch, of the next, and of those after it.
type state struct {
	epoch             uint64
	height, forced    chain.BlockNo
	now, next, bonded [validatorsMax]uint8
	applied           [256]bool // by transaction number
}

// bond is a transaction: its number, a validator and its new weight.
type bond [3]byte

// stakes is a ledger without signatures, so that a simulation spends its time on consensus.
type stakes struct {
	keys       [][]byte
	padding    *int          // bytes that new bodies carry beside their transactions
	forceDelay chain.BlockNo // if set, removing a validator is a forced change
}

func (s state) at(slot chain.Slot) state {
	for ; s.epoch < uint64(slot)/epochSlots; s.epoch++ {
		s.now, s.next = s.next, s.bonded
	}
	return s
}

func (l stakes) EpochAt(s state, slot chain.Slot) (ledger.Epoch, bool) {
	then := s
	if s.now == s.next && s.next == s.bonded { // the slot may be far ahead
		then.epoch = uint64(slot) / epochSlots
	}
	then = then.at(slot)
	e := ledger.Epoch{Number: then.epoch}
	for i, key := range l.keys {
		if then.now[i] > 0 {
			e.Validators = append(e.Validators, ledger.Validator{Key: sign.PublicKey(key), Weight: uint64(then.now[i])})
		}
	}
	return e, then.epoch <= s.epoch+1
}

func (l stakes) ForcedChange(s state) (at, delay chain.BlockNo) { return s.forced, l.forceDelay }

func (stakes) Parse(raw []byte) (bond, error) { return bond(raw), nil }
func (stakes) Traits(b bond) mempool.Traits   { return mempool.Traits{Parts: []string{string(b[:1])}} }

func (stakes) Check(s state, b bond) (state, error) {
	if s.applied[b[0]] {
		return s, errors.New("already applied")
	}
	s.applied[b[0]], s.bonded[b[1]] = true, b[2]
	return s, nil
}

func (l stakes) Body(_ state, _ chain.Slot, bonds []bond) []byte {
	body := binary.BigEndian.AppendUint16(nil, uint16(len(bonds)*len(bond{})))
	for _, b := range bonds {
		body = append(body, b[:]...)
	}
	return append(body, make([]byte, *l.padding)...)
}

func (stakes) Transactions(b chain.Block) ([][]byte, error) {
	return slices.Collect(slices.Chunk(b.Body[2:][:binary.BigEndian.Uint16(b.Body)], len(bond{}))), nil
}

func (l stakes) Apply(before state, b chain.Block) (state, error) {
	s := before.at(b.Header.Slot())
	s.height++
	for i := range s.now {
		if l.forceDelay > 0 && before.now[i] > 0 && s.now[i] == 0 {
			s.forced = s.height
		}
	}
	raws, err := l.Transactions(b)
	for i := 0; i < len(raws) && err == nil; i++ {
		s, err = l.Check(s, bond(raws[i]))
	}
	return s, err
}
