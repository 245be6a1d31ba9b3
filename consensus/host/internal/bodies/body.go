package bodies

import (
	"bytes"
	"cmp"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/internal/wire"
)

// Body is a decoded body. Its exported fields are immutable.
type Body struct {
	wire.Body
	Hash      chain.Hash
	Raw       []byte // nil if it is over the limit
	Malformed error

	valid    bool
	restored bool
	decided  bool
	named    bool   // by a vertex of a DAG, with which it is dropped
	unasked  bool   // it is among its author's latest of AddUnasked
	key      []byte // in the store, or nil
	since    uint64 // the applied height when it came
}

// Decode returns the body whose encoding has this hash. It may be Malformed.
func Decode(format wire.Format, hash chain.Hash, raw []byte) *Body {
	w, err := format.DecodeBody(raw)
	if err != nil {
		return &Body{Hash: hash, Raw: raw, Malformed: wire.Malformed(err)}
	}
	return &Body{Body: w, Hash: hash, Raw: raw}
}

// Encode returns a new body as its receivers will decode it.
func Encode(format wire.Format, w wire.Body) *Body {
	raw := format.EncodeBody(w)
	return Decode(format, chain.HashOf(raw), raw)
}

// Valid reports whether the application has built or accepted the body.
func (b *Body) Valid() bool { return b.valid }

// Restored reports whether the body comes from the store, and has not been accepted since.
func (b *Body) Restored() bool { return b.restored }

// Decided reports whether the body's height, or without heights the body itself, has been applied.
func (b *Body) Decided() bool { return b.decided }

// Payloads returns the payload of each body.
func Payloads(list []*Body) [][]byte {
	payloads := make([][]byte, len(list))
	for i, b := range list {
		payloads[i] = b.Payload
	}
	return payloads
}

func compare(a, b *Body) int {
	return cmp.Or(cmp.Compare(a.Height, b.Height), bytes.Compare(a.Hash[:], b.Hash[:]))
}
