package coin

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
)

// stakeBook is the stakes and the two validator sets that are settled. It is immutable. It is one
// entry of the tree and also stays in memory, so that consensus reads no disk.
type stakeBook struct {
	current, next ledger.Epoch
	stakes        []Stake
	burned        uint64
}

// find returns the key's stake and its index, which is past the end for a new one.
func (b *stakeBook) find(key sign.PublicKey) (Stake, int) {
	if i := slices.IndexFunc(b.stakes, func(x Stake) bool { return x.Key == key }); i >= 0 {
		return b.stakes[i], i
	}
	return Stake{Key: key}, len(b.stakes)
}

// elect returns the validators of an epoch by the present bonds.
func (b *stakeBook) elect(number uint64) ledger.Epoch {
	e := ledger.Epoch{Number: number}
	for _, x := range b.stakes {
		if x.Bonded > 0 {
			e.Validators = append(e.Validators, ledger.Validator{Key: x.Key, Weight: x.Bonded})
		}
	}
	return e
}

// EpochAt implements ledger.Staked. The bonds at the end of one epoch are the validators of the
// epoch after the next. Without staking, the genesis keys are the validators for ever.
func (l Ledger) EpochAt(s State, slot chain.Slot) (e ledger.Epoch, settled bool) {
	if l.staking == nil {
		return *l.firstEpoch, true
	}
	book, number := s.tree.book, uint64(slot)/l.staking.EpochSlots
	switch {
	case number <= book.current.Number:
		return book.current, true
	case number == book.next.Number:
		return book.next, true
	}
	return book.elect(number), false
}

// HasStake implements ledger.OptionalStake.
func (l Ledger) HasStake() bool { return l.staking != nil }

// beginBlock starts the slot's epoch if it is new, and pays out the stake that has finished unbonding.
// Epochs without a block do not count for that: no evidence could enter the chain in them.
func (l Ledger) beginBlock(s State, slot chain.Slot) State {
	if l.staking == nil {
		return s.beginEdits()
	}
	e, _ := l.EpochAt(s, slot)
	if e.Number == s.tree.book.current.Number {
		return s
	}
	old := s.tree.book
	book := &stakeBook{current: e, next: old.elect(e.Number + 1), burned: old.burned}
	for _, x := range old.stakes {
		if x.EpochsLeft -= min(x.EpochsLeft, 1); x.EpochsLeft == 0 {
			s, x.Unbonding = s.credit(AddressOf(x.Key), x.Unbonding), 0
		}
		if x.Bonded > 0 || x.EpochsLeft > 0 {
			book.stakes = append(book.stakes, x)
		}
	}
	return s.withBook(book)
}

// endBlock pays the fees and returns the state after the block.
func (l Ledger) endBlock(s State, slot chain.Slot) (State, error) {
	if l.staking == nil {
		return s.settle(l.Leader(slot)).endEdits(), nil
	}
	key := payee(s.tree.book.current, slot)
	if x, _ := s.tree.book.find(key); x.Slashed {
		s = s.burn(s.fees)
		s.fees = 0
	}
	return s.settle(AddressOf(key)).seal()
}

// payee draws the validator that gets a slot's fees, by weight.
func payee(e ledger.Epoch, slot chain.Slot) (key sign.PublicKey) {
	h := chain.HashOf(binary.BigEndian.AppendUint64([]byte("synod/coin/fees/1"), uint64(slot)))
	draw, _ := bits.Mul64(binary.BigEndian.Uint64(h[:]), e.Total())
	for _, v := range e.Validators {
		key = v.Key
		if draw < v.Weight {
			break
		}
		draw -= v.Weight
	}
	return key
}

func (b *stakeBook) encode() []byte {
	out := cbor.AppendUint(nil, b.burned)
	for _, e := range []ledger.Epoch{b.current, b.next} {
		out = cbor.AppendArray(cbor.AppendUint(out, e.Number), len(e.Validators))
		for _, v := range e.Validators {
			out = cbor.AppendUint(cbor.AppendBytes(cbor.AppendArray(out, 2), v.Key[:]), v.Weight)
		}
	}
	out = cbor.AppendArray(out, len(b.stakes))
	for _, x := range b.stakes {
		out = cbor.AppendUint(cbor.AppendBytes(cbor.AppendArray(out, 5), x.Key[:]), x.Bonded)
		out = cbor.AppendBool(cbor.AppendUint(cbor.AppendUint(out, x.Unbonding), x.EpochsLeft), x.Slashed)
	}
	return out
}

func decodeBook(raw []byte) (*stakeBook, error) {
	r := cbor.NewReader("stakes", raw)
	number := func() uint64 { return r.Uint(math.MaxUint64) }
	key := func(fields int) (k sign.PublicKey) { r.Array(fields); r.Fixed(k[:]); return k }
	b := &stakeBook{burned: number()}
	for _, e := range []*ledger.Epoch{&b.current, &b.next} {
		e.Number = number()
		for range r.List(StakesMax, 1) {
			e.Validators = append(e.Validators, ledger.Validator{Key: key(2), Weight: number()})
		}
	}
	for range r.List(StakesMax, 1) {
		b.stakes = append(b.stakes, Stake{Key: key(5), Bonded: number(), Unbonding: number(), EpochsLeft: number(), Slashed: r.Bool()})
	}
	err := r.End()
	for _, e := range []ledger.Epoch{b.current, b.next, b.elect(b.next.Number + 1)} {
		if err == nil {
			err = e.Validate()
		}
	}
	return b, err
}
