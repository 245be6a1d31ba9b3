package kvledger

import (
	"errors"
	"fmt"
	"math"
	"reflect"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
)

// Tx is a parsed transaction.
type Tx struct{ parsed *transaction }

// A transaction is one of two CBOR arrays. The signature covers all bytes before it.
const (
	signedItems   = 7 // version, sender, nonce, fee, action, arguments, signature
	evidenceItems = 3 // offender, first message, second message
)

type transaction struct {
	raw []byte
	id  chain.Hash

	version           uint32
	sender            sign.PublicKey
	nonce, fee        uint64
	action            string
	args              []byte
	signed, signature []byte

	evidence *ledger.Evidence // in place of the fields from version on
}

func domainOf(genesis chain.Hash) sign.Domain {
	return sign.Domain{Kind: "kvledger/tx", Version: 1, Genesis: genesis}
}

func signTx(e Envelope, version uint32, action string, args reflect.Value) ([]byte, error) {
	if e.Key.IsZero() {
		return nil, errors.New("kvledger: Envelope.Key is missing")
	}
	encoded, err := chain.Marshal(args.Addr().Interface())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	sender := e.Key.Public()
	b := cbor.AppendUint(cbor.AppendArray(nil, signedItems), uint64(version))
	b = cbor.AppendUint(cbor.AppendUint(cbor.AppendBytes(b, sender[:]), e.Nonce), e.Fee)
	b = cbor.AppendBytes(cbor.AppendText(b, action), encoded)
	b = cbor.AppendBytes(b, domainOf(e.Genesis).Sign(e.Key, b))
	if err := checkTxSize(b); err != nil {
		return nil, err
	}
	return b, nil
}

func encodeEvidence(e ledger.Evidence) []byte {
	b := cbor.AppendBytes(cbor.AppendArray(nil, evidenceItems), e.Offender[:])
	return cbor.AppendBytes(cbor.AppendBytes(b, e.First), e.Second)
}

func checkTxSize(raw []byte) error {
	if len(raw) > TxBytesMax {
		return fmt.Errorf("%w: %d bytes, limit is %d", ErrTooLarge, len(raw), TxBytesMax)
	}
	return nil
}

// decodeTx checks neither the arguments nor the signature. The result keeps parts of raw.
func decodeTx(raw []byte) (*transaction, error) {
	if err := checkTxSize(raw); err != nil {
		return nil, err
	}
	x, r := &transaction{raw: raw, id: chain.HashOf(raw)}, cbor.NewReader("transaction", raw)
	switch n := r.List(signedItems, 1); n {
	case signedItems:
		cbor.SetUint(&r, &x.version)
		r.Fixed(x.sender[:])
		x.nonce, x.fee = r.Uint(math.MaxUint64), r.Uint(math.MaxUint64)
		x.action, x.args = r.Text(TxBytesMax), r.Bytes(TxBytesMax)
		x.signed = raw[:len(raw)-len(r.Rest())]
		x.signature = r.Bytes(sign.SignatureBytes)
	case evidenceItems:
		x.evidence = new(ledger.Evidence)
		r.Fixed(x.evidence.Offender[:])
		x.evidence.First, x.evidence.Second = r.Bytes(TxBytesMax), r.Bytes(TxBytesMax)
	default:
		r.Fail(cbor.ErrEncoding, "%d items, want %d", n, signedItems)
	}
	if err := r.End(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return x, nil
}
