package kvledger

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
)

// body is the CBOR array [root, results, [* transaction]]. results is a byte string that holds one
// receipt for the block itself and then one for each transaction.
type body struct {
	root    chain.Hash
	results []byte
	txs     [][]byte
}

const (
	bodyItems    = 3
	bodyOverhead = 64 // bounds the bytes beside results and transactions
	txOverhead   = 5  // bounds the length prefix of a transaction
	txBytesMin   = 32 // bounds what a body's list makes its decoder allocate
)

func (b body) encode() []byte {
	size := bodyOverhead + len(b.results)
	for _, raw := range b.txs {
		size += txOverhead + len(raw)
	}
	out := cbor.AppendBytes(cbor.AppendArray(make([]byte, 0, size), bodyItems), b.root[:])
	out = cbor.AppendArray(cbor.AppendBytes(out, b.results), len(b.txs))
	for _, raw := range b.txs {
		out = cbor.AppendBytes(out, raw)
	}
	return out
}

// decodeBody returns parts of raw.
func decodeBody(raw []byte) (b body, _ error) {
	r := cbor.NewReader("body", raw)
	r.Array(bodyItems)
	r.Fixed(b.root[:])
	b.results = r.Bytes(chain.BodyBytesMax)
	b.txs = make([][]byte, r.List(chain.BodyBytesMax, txBytesMin))
	for i := range b.txs {
		b.txs[i] = r.Bytes(TxBytesMax)
	}
	if err := r.End(); err != nil {
		return body{}, fmt.Errorf("kvledger: %w", err)
	}
	return b, nil
}

func blockRoot(b chain.Block) (root chain.Hash, ok bool) {
	r := cbor.NewReader("body", b.Body)
	r.Array(bodyItems)
	r.Fixed(root[:])
	return root, r.Err() == nil
}
