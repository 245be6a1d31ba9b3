package coin

import (
	"fmt"
	"math"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/chain/ledger"
)

// content is what is signed.
func (t Transfer) content() []byte { return t.appendContent(make([]byte, 0, TransferBytesMax)) }

func (t Transfer) appendContent(b []byte) []byte {
	b = cbor.AppendUint(cbor.AppendArray(b, 6), uint64(t.Network))
	b = cbor.AppendBytes(b, t.From[:])
	if t.Kind != Payment {
		b = cbor.AppendUint(b, uint64(t.Kind))
	}
	if t.Kind == Payment || t.To != (Address{}) { // a bond with a recipient must not parse as a valid one
		b = cbor.AppendBytes(b, t.To[:])
	}
	return cbor.AppendUint(cbor.AppendUint(cbor.AppendUint(b, t.Amount), t.Fee), t.Nonce)
}

func (t Transfer) append(b []byte) []byte {
	if e := t.Evidence; e != nil {
		return cbor.AppendBytes(cbor.AppendBytes(cbor.AppendBytes(append(b, evidenceHead), e.Offender[:]), e.First), e.Second)
	}
	return cbor.AppendBytes(t.appendContent(cbor.AppendArray(b, 2)), t.Signature)
}

const (
	evidenceHead     = 0x83 // a CBOR array of three; a signed transfer is one of two
	evidenceBytesMin = 37
)

func startsWith(b []byte, first byte) bool { return len(b) > 0 && b[0] == first }

// readTransfer reads a transfer whose signature remains a part of what is read.
func readTransfer(r *cbor.Reader, staking bool) (t Transfer) {
	if staking && startsWith(r.Rest(), evidenceHead) {
		e := new(ledger.Evidence)
		r.Array(3)
		r.Fixed(e.Offender[:])
		e.First, e.Second = r.Bytes(chain.BodyBytesMax), r.Bytes(chain.BodyBytesMax)
		return Transfer{Evidence: e}
	}
	r.Array(2)
	r.Array(6)
	t.Network = uint32(r.Uint(math.MaxUint32))
	r.Fixed(t.From[:])
	if staking && (startsWith(r.Rest(), byte(Bond)) || startsWith(r.Rest(), byte(Unbond))) {
		cbor.SetUint(r, &t.Kind)
	} else {
		r.Fixed(t.To[:])
	}
	t.Amount, t.Fee, t.Nonce = r.Uint(math.MaxUint64), r.Uint(math.MaxUint64), r.Uint(math.MaxUint64)
	cbor.PartBytes(r, &t.Signature)
	return t
}

// body is a block's body.
type body struct {
	Root      chain.Hash // of the accounts after the transfers, fees credited
	Transfers []Transfer
}

func (x body) bytes() []byte {
	b := make([]byte, 0, BodyOverhead+len(x.Transfers)*TransferBytesMax)
	b = cbor.AppendArray(cbor.AppendBytes(cbor.AppendArray(b, 2), x.Root[:]), len(x.Transfers))
	for _, t := range x.Transfers {
		b = t.append(b)
	}
	return b
}

// transferBytesMin is what an encoded transfer has at least: one without a signature, which is refused later and by its place.
const transferBytesMin = 62

// decodeBody reads a body, and gives the bytes of each transfer too. Its form is canonical; its transfers are not yet judged. All of it is a part of raw.
func (l Ledger) decodeBody(raw []byte) (root chain.Hash, ts []Transfer, bytes [][]byte, err error) {
	root, bytes, err = l.splitBody(raw, &ts)
	if err != nil {
		return root, nil, nil, err
	}
	return root, ts, bytes, nil
}

// splitBody is decodeBody, but keeps the decoded transfers only if ts is not nil.
func (l Ledger) splitBody(raw []byte, ts *[]Transfer) (root chain.Hash, bytes [][]byte, err error) {
	r := cbor.NewReader("body", raw)
	r.Array(2)
	r.Fixed(root[:])
	shortest := transferBytesMin
	if l.staking != nil {
		shortest = evidenceBytesMin
	}
	bytes = make([][]byte, r.List(math.MaxInt, shortest))
	if ts != nil {
		*ts = make([]Transfer, len(bytes))
	}
	for i := range bytes {
		rest := r.Rest()
		t := readTransfer(&r, l.staking != nil)
		if ts != nil {
			(*ts)[i] = t
		}
		n := len(rest) - len(r.Rest())
		bytes[i] = rest[:n:n]
	}
	if err := r.End(); err != nil {
		return root, nil, &BodyError{-1, err}
	}
	return root, bytes, nil
}

// must is for encodings of our own types, all of which have one.
func must(b []byte, err error) []byte {
	if err != nil {
		panic(fmt.Sprintf("coin: %v", err))
	}
	return b
}
