package praos

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/internal/slotlottery"
	"github.com/synodkit/synod/consensus/praos/kes"
)

// Reasons for which a header is invalid.
var (
	ErrProof       = errors.New("praos: invalid proof")
	ErrCertificate = errors.New("praos: invalid operational certificate")
	ErrNonce       = errors.New("praos: the nonces do not follow from the parent")
	ErrNotLeader   = errors.New("praos: not a leader of the slot")
)

// verifiedMax covers the headers that a syncing node holds, each of which comes from every peer.
const verifiedMax = 1 << 14

// Rules validates and compares the headers of one network. CheckHeader and CheckLink together are
// CHAINHEAD, apart from the checks of sizes, numbers and hashes, which package chain makes.
type Rules struct {
	params   Params
	genesis  chain.Hash
	lottery  slotlottery.Lottery
	vrfKeys  map[sign.PublicKey]sign.PublicKey
	verified *sign.Known
}

// New returns the rules of a network, or an error that names the invalid field.
func New(g chain.Genesis, p Params) (*Rules, error) {
	if err := p.validate(g); err != nil {
		return nil, err
	}
	p = p.withDefaults()
	r := &Rules{
		params: p, genesis: g.Hash(), lottery: slotlottery.New(p.ActivePerMille),
		vrfKeys: map[sign.PublicKey]sign.PublicKey{}, verified: sign.NewKnown(verifiedMax),
	}
	for i, key := range p.VRFKeys {
		r.vrfKeys[sign.PublicKey(g.Keys[i])] = key
	}
	return r, nil
}

// EpochSlots returns the length of an epoch.
func (r *Rules) EpochSlots() chain.Slot { return r.params.EpochSlots }

// PeriodSlots returns the length of a key period.
func (r *Rules) PeriodSlots() chain.Slot { return r.params.PeriodSlots }

// Period returns the key period of a slot, for Certificate.Start.
func (r *Rules) Period(slot chain.Slot) uint64 { return uint64(slot / r.params.PeriodSlots) }

// CheckHeader verifies the certificate and the signature (OCERT), and the VRF proof for the key and
// nonce that the header states (PRTCL, vrfChecks). That proves the author, but not that it leads.
func (r *Rules) CheckHeader(h *chain.Header) error {
	raw := h.Proof()
	switch {
	case r.verified.Has(h.Hash()):
		return nil
	case len(raw) != proofBytes:
		return fmt.Errorf("%w: header %v has one of %d bytes, want %d", ErrProof, h, len(raw), proofBytes)
	case raw[0] != proofVersion:
		return fmt.Errorf("%w: header %v has version %d, want %d", ErrProof, h, raw[0], proofVersion)
	case h.Slot() == 0:
		return fmt.Errorf("%w: slot 0 has none", ErrNotLeader)
	}
	p := proofOf(h)
	age, err := p.cert.age(r.Period(h.Slot()))
	if err == nil {
		err = p.cert.verify(r.genesis)
	}
	switch {
	case err != nil:
		return fmt.Errorf("header %v: %w", h, err)
	case !kes.Verify(p.cert.Key, age, r.message(h.Fields(), raw[:signatureAt]), raw[signatureAt:]):
		return fmt.Errorf("%w: the signature of header %v", ErrProof, h)
	case !p.ticket.verify(p.vrfKey, vrfInput(h.Slot(), p.nonces.epoch)):
		return fmt.Errorf("%w: the VRF output of header %v", ErrProof, h)
	}
	r.verified.Add(h.Hash())
	return nil
}

// CheckLink checks the nonces and the lottery of a header that has passed CheckHeader (PRTCL).
// parent is nil for block 1, and stake is the snapshot for the header's slot.
func (r *Rules) CheckLink(parent, h *chain.Header, stake ledger.Epoch) error {
	if err := r.checkNonces(parent, h); err != nil {
		return err
	}
	return r.checkLeader(h, stake)
}

func (r *Rules) checkNonces(parent, h *chain.Header) error {
	if p := proofOf(h); p.nonces != r.update(r.tick(parent, h.Slot()), h.Slot(), &p.ticket) {
		return fmt.Errorf("%w: header %v", ErrNonce, h)
	}
	return nil
}

func (r *Rules) checkLeader(h *chain.Header, stake ledger.Epoch) error {
	p := proofOf(h)
	threshold, err := r.thresholdOf(&p, stake)
	if err == nil && !p.ticket.wins(threshold) {
		err = fmt.Errorf("%w: the VRF output is too high for weight %d of %d", ErrNotLeader, stake.WeightOf(p.cert.Issuer), stake.Total())
	}
	if err != nil {
		return fmt.Errorf("header %v by %v: %w", h, p.cert.Issuer, err)
	}
	return nil
}

// thresholdOf returns the issuer's threshold, if the proof has the keys that it has registered.
func (r *Rules) thresholdOf(p *proof, stake ledger.Epoch) (_ *big.Int, err error) {
	i := slices.IndexFunc(stake.Validators, func(v ledger.Validator) bool { return v.Key == p.cert.Issuer })
	total := stake.Total()
	if i < 0 || total == 0 || stake.Validators[i].Weight > total { // a forecast is not validated, and may overflow
		return nil, fmt.Errorf("%w: no stake in epoch %d", ErrNotLeader, stake.Number)
	}
	v := stake.Validators[i]
	registered := Registration{VRF: cmp.Or(r.vrfKeys[v.Key], v.Key)}
	if len(v.Data) > 0 {
		registered, err = parseRegistration(v.Data)
	}
	switch {
	case err != nil:
		return nil, err
	case p.vrfKey != registered.VRF:
		return nil, fmt.Errorf("%w: the VRF key is %v, but %v is registered", ErrNotLeader, p.vrfKey, registered.VRF)
	case p.cert.Counter < registered.CounterMin:
		return nil, fmt.Errorf("%w: counter %d is revoked, want %d or more", ErrCertificate, p.cert.Counter, registered.CounterMin)
	}
	return r.lottery.Threshold(v.Weight, total), nil
}

// Compare is positive if the chain that ends in a is better than the one that ends in b, and 0 if a
// node should keep the one it has (comparePraos in Praos/Common.hs of ouroboros-consensus).
//
// The longer chain wins; then the newer certificate, for one issuer and slot; then the lower VRF
// output, so that a central place in the network earns nothing. That last rule ends at
// Params.TieSlots, or a leader could displace a block that it should have built on. It uses the raw
// output, because the leader values of small validators are lower.
func (r *Rules) Compare(a, b *chain.Header) int {
	distance := max(a.Slot(), b.Slot()) - min(a.Slot(), b.Slot())
	if a.BlockNo() != b.BlockNo() || distance > r.params.TieSlots {
		return cmp.Compare(a.BlockNo(), b.BlockNo())
	}
	p, q := proofOf(a), proofOf(b)
	if distance == 0 && p.cert.Issuer == q.cert.Issuer && p.cert.Counter != q.cert.Counter {
		return cmp.Compare(p.cert.Counter, q.cert.Counter)
	}
	return bytes.Compare(q.ticket.output[:], p.ticket.output[:])
}
