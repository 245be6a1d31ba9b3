package babe

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/oasisprotocol/curve25519-voi/primitives/ed25519/extra/ecvrf"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/internal/slotlottery"
	"github.com/synodkit/synod/store"
)

// Signer makes a validator's blocks, at most one per slot, even across crashes.
type Signer struct {
	rules  *Rules
	key    sign.PrivateKey
	record slotlottery.Record
	last   chain.Slot
}

// OpenSigner reads the key's last signed slot from the store, under "babe/signed/". It refuses a store
// that store.Restore has marked, which may have forgotten signatures.
func OpenSigner(r *Rules, key sign.PrivateKey, st store.Store) (*Signer, error) {
	if key.IsZero() || st == nil {
		return nil, errors.New("babe: a signer needs a key and a store")
	}
	if key.Signer() != nil {
		return nil, fmt.Errorf("babe %w: it needs the secret for its VRF", sign.ErrExternal)
	}
	if err := store.CheckRestored(st); err != nil {
		return nil, fmt.Errorf("babe: %w", err)
	}
	record := slotlottery.RecordOf("babe", st, key.Public())
	last, err := record.Read()
	if err != nil {
		return nil, err
	}
	return &Signer{r, key, record, last}, nil
}

// SkipThrough marks all slots up to last as used by a validator, in a store that may have forgotten
// signatures. No [Signer] may be open on it.
func SkipThrough(ctx context.Context, st store.Store, author sign.PublicKey, last chain.Slot) error {
	return slotlottery.RecordOf("babe", st, author).SkipThrough(ctx, last)
}

// Forge returns the validator's block for a slot after parent, which is nil for block 1
// (Invoke-Block-Authoring). It calls body and durably records the slot before it signs. The block's
// Header is nil if the validator has no right to the slot, or has used it.
func (s *Signer) Forge(ctx context.Context, parent *chain.Header, slot chain.Slot, stake ledger.Epoch, body func() []byte) (chain.Block, error) {
	if slot <= s.last || parent != nil && slot <= parent.Slot() {
		return chain.Block{}, nil
	}
	d, entitled := s.claim(parent, slot, stake)
	if !entitled {
		return chain.Block{}, nil
	}
	content := body()
	f := chain.Fields{Slot: slot, BlockNo: 1, Prev: s.rules.seal.Genesis, BodyHash: chain.HashOf(content), BodySize: uint32(len(content))}
	if parent != nil {
		f.BlockNo, f.Prev = parent.BlockNo()+1, parent.Hash()
	}
	s.last = slot
	if err := s.record.Write(ctx, slot); err != nil {
		return chain.Block{}, err
	}
	return chain.NewBlock(s.seal(f, d), content)
}

// claim tries a primary claim, and then a secondary one (Block-Production-Lottery). One key can serve
// the VRF and the seal: the VRF derives its secret nonce from 32 bytes, and signed messages are longer.
func (s *Signer) claim(parent *chain.Header, slot chain.Slot, stake ledger.Epoch) (_ digest, entitled bool) {
	d, seed := digest{kind: primarySlot, author: s.key.Public(), chainState: s.rules.stateAt(parent, slot)}, s.key.Seed()
	d.upgraded = d.upgraded || parent == nil && s.rules.params.FirstVersion > 0
	copy(d.vrf[:], ecvrf.Prove(append(seed[:], d.author[:]...), slotSeed(d.current, slot)))
	if entitled = s.rules.entitled(&d, slot, stake); !entitled {
		d.kind = secondarySlot
		entitled = s.rules.entitled(&d, slot, stake)
	}
	d.chainState = s.rules.after(d.chainState, &d, slot)
	return d, entitled
}

func (s *Signer) seal(f chain.Fields, d digest) *chain.Header {
	raw := d.bytes()
	return chain.NewHeader(f, append(raw, s.rules.seal.Sign(s.key, slices.Concat(raw, f.Content()))...))
}
