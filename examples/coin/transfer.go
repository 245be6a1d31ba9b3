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

// FeeMin is the least fee of a transfer: whoever makes the state grow pays for it.
const FeeMin = 1

// TransferBytesMax is the length of the longest encoded transfer. Evidence may be longer.
const TransferBytesMax = 155

const (
	transferKind    = "coin/transfer"
	transferVersion = 1
)

// Kind says where a transfer's amount goes.
type Kind uint8

// The kinds of transfers. Bond and Unbond need a staking chain, and leave Transfer.To zero.
const (
	Payment Kind = iota // to the address To
	Bond                // from the sender's account to the stake of its key
	Unbond              // from the stake of the sender's key to its account, after the unbonding period
)

// Transfer moves Amount from the account of a key to an address, and Fee to the leader of the slot of the block that holds it.
type Transfer struct {
	Network     uint32 // the first four bytes of the genesis hash: tells early, and cheaply, whose transfer it is; the signature binds all 32
	From        sign.PublicKey
	To          Address
	Amount, Fee uint64 // at least 1 and FeeMin; their sum fits 64 bits
	Nonce       uint64 // of the sender's transfers, from 0 on without a gap
	Signature   sign.Signature

	Kind Kind `json:",omitempty"`

	// Evidence makes this a report of equivocation, for which no other field is used.
	Evidence *ledger.Evidence `json:",omitempty"`
}

// debit returns what the transfer takes from its sender's account. check rules out an overflow.
func (t Transfer) debit() uint64 {
	if t.Kind == Unbond {
		return t.Fee
	}
	return t.Amount + t.Fee
}

// Sign completes a transfer (To, Amount, Fee and Nonce) with Network, From and Signature. It does not ask whether the result is valid.
func Sign(key sign.PrivateKey, genesis chain.Hash, t Transfer) Transfer {
	t.Network, t.From = networkOf(genesis), key.Public()
	t.Signature = domainOf(genesis).Sign(key, t.content())
	return t
}

// ParseTransfer decodes a transfer and checks what can be checked without a ledger: size, canonical form, amounts, key. The error is a
// *[MalformedError]. It does not verify the signature: [Ledger.Parse] does.
func ParseTransfer(raw []byte) (Transfer, error) { return parseTransfer(raw, false) }

// ParseTransaction is like [ParseTransfer] but also decodes bonds, unbonds and evidence.
func ParseTransaction(raw []byte) (Transfer, error) { return parseTransfer(raw, true) }

func parseTransfer(raw []byte, staking bool) (Transfer, error) {
	if staking && startsWith(raw, evidenceHead) {
		raw = slices.Clone(raw)
	} else if len(raw) > TransferBytesMax {
		return Transfer{}, malformed("%d bytes, at most %d", len(raw), TransferBytesMax)
	}
	r := cbor.NewReader("transfer", raw)
	t := readTransfer(&r, staking)
	t.Signature = slices.Clone(t.Signature)
	if err := r.End(); err != nil {
		return Transfer{}, &MalformedError{err.Error()}
	}
	if err := t.check(); err != nil {
		return Transfer{}, err
	}
	return t, nil
}

// Bytes is the canonical encoding.
func (t Transfer) Bytes() []byte { return t.append(make([]byte, 0, TransferBytesMax)) }

// ID is the hash of Bytes. Whoever holds the key can sign the same transfer twice with different bytes; only one of them is ever valid, by the nonce.
func (t Transfer) ID() chain.Hash { return chain.HashOf(t.Bytes()) }

// check is what no state and no signature is needed for.
func (t Transfer) check() error {
	switch _, carry := bits.Add64(t.Amount, t.Fee, 0); {
	case t.Evidence != nil:
		return nil
	case t.Kind > Unbond:
		return malformed("the kind is %d, at most %d", t.Kind, Unbond)
	case t.Kind != Payment && t.To != Address{}:
		return malformed("a key bonds and unbonds for itself, not for %v", t.To)
	case len(t.Signature) != sign.SignatureBytes:
		return malformed("a signature of %d bytes instead of %d", len(t.Signature), sign.SignatureBytes)
	case t.Amount == 0:
		return malformed("the amount is 0, at least 1")
	case t.Fee < FeeMin:
		return malformed("the fee is %d, at least %d", t.Fee, FeeMin)
	case carry != 0:
		return malformed("amount %d and fee %d together exceed 64 bits", t.Amount, t.Fee)
	case t.Nonce == math.MaxUint64: // none would be left for the next
		return malformed("the nonce is %d, at most %d", t.Nonce, uint64(math.MaxUint64-1))
	case smallOrder(t.From):
		return malformed("the key %v is of small order: anybody could sign with it", t.From)
	}
	return nil
}

func networkOf(genesis chain.Hash) uint32 { return binary.BigEndian.Uint32(genesis[:]) }

func domainOf(genesis chain.Hash) sign.Domain {
	return sign.Domain{Kind: transferKind, Version: transferVersion, Genesis: genesis}
}
