package blockapp

import (
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
)

// BlockBytesMax bounds an encoded block.
const BlockBytesMax = chain.BodyBytesMax + chain.HeaderBytesMax + 16

// BlockOf is like chain.DecodeBlock, but the block's body is a part of payload.
func BlockOf(payload []byte) (chain.Block, error) {
	r := cbor.NewReader("block", payload)
	h := new(chain.Header)
	r.Array(2)
	h.ReadCBOR(&r)
	if body := r.Bytes(chain.BodyBytesMax); r.End() == nil && len(body) > 0 {
		if b, err := chain.NewBlock(h, slices.Clip(body)); err == nil {
			return b, nil
		}
	}
	return chain.DecodeBlock(payload) // for its error, or an empty body
}

// HeaderOf decodes the header of a payload without touching the body.
func HeaderOf(payload []byte) (*chain.Header, error) {
	r := cbor.NewReader("block", payload)
	h := new(chain.Header)
	r.Array(2)
	h.ReadCBOR(&r)
	return h, r.Err()
}
