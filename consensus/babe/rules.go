package babe

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math/big"
	"math/bits"
	"slices"

	"github.com/oasisprotocol/curve25519-voi/primitives/ed25519/extra/ecvrf"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/internal/slotlottery"
)

// Reasons for which a header is invalid.
var (
	ErrProof     = errors.New("babe: invalid proof")
	ErrLink      = errors.New("babe: randomness or weight does not follow from the parent")
	ErrNotAuthor = errors.New("babe: no right to the slot")
)

// verifiedMax covers the headers that a syncing node holds, each of which comes from every peer.
const verifiedMax = 1 << 12

// Rules validates the headers of one network. CheckHeader and CheckLink together are
// Verify-Authorship-Right.
type Rules struct {
	params   Params
	seal     sign.Domain
	lottery  slotlottery.Lottery
	verified *sign.Known
}

// New returns the rules of a network, or an error that names the invalid field.
func New(g chain.Genesis, p Params) (*Rules, error) {
	if p = p.withDefaults(); p.PrimaryPerMille > primaryMax {
		return nil, fmt.Errorf("babe: Params.PrimaryPerMille is %d, want 1 to %d", p.PrimaryPerMille, primaryMax)
	}
	if p.FirstVersion > NewestVersion {
		return nil, fmt.Errorf("babe: Params.FirstVersion is %d, the newest is %d", p.FirstVersion, NewestVersion)
	}
	if err := g.Validate(); err != nil {
		return nil, err
	}
	seal := sign.Domain{Kind: "babe header", Version: 1, Genesis: g.Hash()}
	return &Rules{p, seal, slotlottery.New(p.PrimaryPerMille), sign.NewKnown(verifiedMax)}, nil
}

// CheckHeader verifies the seal, and the VRF proof for the randomness that the header states. That
// proves the author, but not its right to the slot.
func (r *Rules) CheckHeader(h *chain.Header) error {
	raw, d := h.Proof(), digestOf(h)
	switch {
	case r.verified.Has(h.Hash()):
		return nil
	case len(raw) != proofBytes:
		return fmt.Errorf("%w: header %v has one of %d bytes, want %d", ErrProof, h, len(raw), proofBytes)
	case d.kind != primarySlot && d.kind != secondarySlot:
		return fmt.Errorf("%w: header %v has a claim of kind %d, want %d or %d", ErrProof, h, d.kind, primarySlot, secondarySlot)
	case h.Slot() == 0:
		return fmt.Errorf("%w: slot 0 has no block", ErrNotAuthor)
	}
	if err := r.seal.Verify(d.author, slices.Concat(raw[:digestBytes], h.Fields().Content()), raw[digestBytes:]); err != nil {
		return fmt.Errorf("%w: header %v: %w", ErrProof, h, err)
	}
	if ok, _ := ecvrf.Verify(d.author[:], d.vrf[:], slotSeed(d.current, h.Slot())); !ok {
		return fmt.Errorf("%w: the VRF output of header %v", ErrProof, h)
	}
	r.verified.Add(h.Hash())
	return nil
}

// CheckLink checks the randomness and the claim of a header that has passed CheckHeader
// (Verify-Slot-Winner). parent is nil for block 1, and stake is that of the header's slot.
func (r *Rules) CheckLink(parent, h *chain.Header, stake ledger.Epoch) error {
	d, before := digestOf(h), r.stateAt(parent, h.Slot())
	if before.upgraded = before.upgraded || parent == nil && d.upgraded; d.upgraded != before.upgraded {
		return fmt.Errorf("%w: header %v has another version of the rules than the upgrade slot %d gives it", ErrLink, h, r.params.UpgradeSlot)
	}
	if d.chainState != r.after(before, &d, h.Slot()) {
		return fmt.Errorf("%w: header %v", ErrLink, h)
	}
	if !r.entitled(&d, h.Slot(), stake) {
		return fmt.Errorf("%w: header %v by %v, with weight %d of %d", ErrNotAuthor, h, d.author, stake.WeightOf(d.author), stake.Total())
	}
	return nil
}

// stateAt returns the state at the start of a slot after parent (Epoch Randomness). The announced
// randomness serves the next epoch that has a block, however many were empty.
func (r *Rules) stateAt(parent *chain.Header, slot chain.Slot) chainState {
	due := r.params.UpgradeSlot > 0 && slot >= r.params.UpgradeSlot
	if parent == nil {
		return chainState{current: r.seal.Genesis, next: r.seal.Genesis, upgraded: due}
	}
	s := digestOf(parent).chainState
	s.upgraded = s.upgraded || due
	if slot/r.params.EpochSlots > parent.Slot()/r.params.EpochSlots {
		s.current, s.next, s.outputs = s.next, mix(s.next, s.outputs), chain.Hash{}
	}
	return s
}

// after returns the state after a block. As in Substrate, a secondary block adds no randomness, so its
// author cannot bias that by withholding it.
//
// The next epoch's stake is settled when this one begins. In version 1 its randomness goes on changing
// for two thirds of this epoch, so that no key or stake can be chosen to suit it.
func (r *Rules) after(s chainState, d *digest, slot chain.Slot) chainState {
	if d.kind == primarySlot {
		s.primaries, s.outputs = s.primaries+1, mix(s.outputs, d.output("randomness"))
		if length := r.params.EpochSlots; s.upgraded && slot%length < length-length/3 {
			s.next = mix(s.next, s.outputs)
		}
	}
	return s
}

func mix(a, b chain.Hash) chain.Hash { return chain.HashOf(append(a[:], b[:]...)) }

// slotSeed returns the input of a slot's VRF, which also picks its secondary author.
func slotSeed(randomness chain.Hash, slot chain.Slot) []byte {
	seed := chain.HashOf(binary.BigEndian.AppendUint64(append([]byte("synod/babe/slot"), randomness[:]...), uint64(slot)))
	return seed[:]
}

// entitled reports whether a claim holds (Winning Threshold, Secondary Slots).
func (r *Rules) entitled(d *digest, slot chain.Slot, stake ledger.Epoch) bool {
	weight, total := stake.WeightOf(d.author), stake.Total()
	if weight == 0 || weight > total { // a forecast is not validated, and may overflow
		return false
	}
	if d.kind == primarySlot {
		value := d.output("lottery")
		return new(big.Int).SetBytes(value[:]).Cmp(r.lottery.Threshold(weight, total)) < 0
	}
	return !r.params.PrimaryOnly && secondaryAuthor(slotSeed(d.current, slot), stake, d.upgraded) == d.author
}

// secondaryAuthor picks by weight, so that splitting a stake among keys gains nothing. Version 1 draws a
// fraction of the stake: with the remainder of version 0, one more unit of stake redraws all slots.
func secondaryAuthor(seed []byte, stake ledger.Epoch, upgraded bool) sign.PublicKey {
	unit, _ := bits.Mul64(binary.BigEndian.Uint64(seed), stake.Total())
	if !upgraded {
		n := new(big.Int).SetBytes(seed)
		unit = n.Mod(n, new(big.Int).SetUint64(stake.Total())).Uint64()
	}
	for _, v := range stake.Validators {
		if unit < v.Weight {
			return v.Key
		}
		unit -= v.Weight
	}
	return sign.PublicKey{}
}

// Compare is positive if the chain that ends in a has more primary blocks than the one that ends in b,
// or as many and more blocks. On 0 a node keeps the chain that it has.
func Compare(a, b *chain.Header) int {
	return cmp.Or(cmp.Compare(digestOf(a).primaries, digestOf(b).primaries), cmp.Compare(a.BlockNo(), b.BlockNo()))
}
