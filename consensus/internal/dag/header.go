package dag

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// Ref identifies a vertex. Rounds count from 1, so the zero Ref is none.
type Ref struct {
	Round  uint64
	Author rule.Peer
	Digest chain.Hash
}

// String is the vertex as traces and counterexamples show it.
func (r Ref) String() string { return fmt.Sprintf("%v/%d:%x", r.Author, r.Round, r.Digest[:2]) }

func (r Ref) compare(other Ref) int {
	switch {
	case r.Round != other.Round:
		return cmp.Compare(r.Round, other.Round)
	case r.Author != other.Author:
		return cmp.Compare(r.Author, other.Author)
	}
	return bytes.Compare(r.Digest[:], other.Digest[:])
}

const (
	refBytes  = 8 + 2 + len(chain.Hash{})
	tickBytes = 8
	roundBits = 48
)

// token ties a batch to one author and round, so that no batch can be ordered twice.
func token(round uint64, author rule.Peer) uint64 { return uint64(author)<<roundBits | round }

func appendRefs(raw []byte, refs ...Ref) []byte {
	for _, r := range refs {
		raw = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint64(raw, r.Round), uint16(r.Author))
		raw = append(raw, r.Digest[:]...)
	}
	return raw
}

// Header is what a member signs for a round.
type Header struct {
	Batch chain.Hash
	Bytes uint32 // of the batch
	Links string // the encoded parents, which keeps headers comparable; the tick and the version may follow
}

// Signed is a header with its author, and its round as the slot.
type Signed = rule.Fact[uint64, Header]

// NewHeader returns a header. The parents must be sorted by author.
func NewHeader(batch chain.Hash, size int, parents []Ref) Header {
	return Header{batch, uint32(size), string(appendRefs(nil, parents...))}
}

// WithTick turns a header of version 0 into one of version 1. tick is that of host.Built.
func (h Header) WithTick(tick uint64) Header {
	h.Links += string(binary.BigEndian.AppendUint64(nil, tick))
	return h
}

// WithWeights turns a header of version 1 into one of version 3. Version 2 has no headers of its own.
func (h Header) WithWeights() Header {
	h.Links += string([]byte{weightedFrom})
	return h
}

// trailer decodes what follows the links. A malformed trailer counts as none.
func (h Header) trailer() (version uint32, tick uint64) {
	switch raw := h.Links[len(h.Links)-len(h.Links)%refBytes:]; {
	case len(raw) == tickBytes:
		return 1, binary.BigEndian.Uint64([]byte(raw))
	case len(raw) == tickBytes+1 && raw[tickBytes] == weightedFrom:
		return weightedFrom, binary.BigEndian.Uint64([]byte(raw))
	}
	return 0, 0
}

// String is the header as traces and counterexamples show it.
func (h Header) String() string { return fmt.Sprintf("%x on %v", h.Batch[:], h.parents()) }

func (h Header) parents() []Ref {
	refs := make([]Ref, 0, len(h.Links)/refBytes)
	for raw := []byte(h.Links); len(raw) >= refBytes; raw = raw[refBytes:] {
		refs = append(refs, Ref{binary.BigEndian.Uint64(raw), rule.Peer(binary.BigEndian.Uint16(raw[8:])), chain.Hash(raw[10:])})
	}
	return refs
}

// RefOf returns the identity of a header's vertex.
func RefOf(f Signed) Ref {
	raw := appendRefs(make([]byte, 0, refBytes+4+len(f.Value.Links)), Ref{f.Slot, f.Author, f.Value.Batch})
	return Ref{f.Slot, f.Author, chain.HashOf(append(binary.BigEndian.AppendUint32(raw, f.Value.Bytes), f.Value.Links...))}
}

// CheckHeader refuses a header that no correct member signs.
func CheckHeader(e host.Epoch, f Signed) error {
	linkBytes := len(f.Value.Links)
	if version, _ := f.Value.trailer(); version > 0 && e.Version >= version {
		linkBytes -= linkBytes % refBytes
	}
	switch h, n := f.Value, e.Members.Len(); {
	case f.Slot == 0 || f.Slot >= 1<<roundBits:
		return fmt.Errorf("dag: a header of round %d, outside of 1 to 2^%d-1", f.Slot, roundBits)
	case h.Bytes > host.BodyBytesMax:
		return fmt.Errorf("dag: a batch of %d bytes, limit is %d", h.Bytes, host.BodyBytesMax)
	case linkBytes%refBytes != 0 || linkBytes > n*refBytes:
		return fmt.Errorf("dag: %d bytes of links, want at most %d links of %d bytes", linkBytes, n, refBytes)
	}
	var strong consensus.Weight
	var next rule.Peer
	for _, p := range f.Value.parents() {
		switch {
		case p.Author < next || int(p.Author) >= e.Members.Len():
			return fmt.Errorf("dag: a link to member %d, want ascending members below %d", p.Author, e.Members.Len())
		case p.Round == 0 || p.Round >= f.Slot:
			return fmt.Errorf("dag: a header of round %d links to round %d", f.Slot, p.Round)
		case p.Round == f.Slot-1:
			strong += e.Members.At(int(p.Author)).Weight
		}
		next = p.Author + 1
	}
	if quorum := consensus.TwoThirds(e.Members.Total()); f.Slot > 1 && strong < quorum {
		return fmt.Errorf("dag: links to a weight of %d in round %d, the quorum is %d", strong, f.Slot-1, quorum)
	}
	return nil
}
