package transport

import (
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/consensus"
)

const (
	partBytesMin = 16 << 10 // a payload up to this size is not split
	partsMax     = 64       // larger payloads have larger parts
)

// partSet has a bit for each part of a payload.
type partSet uint64

func setOf(parts []byte) (s partSet) {
	for _, i := range parts {
		s |= 1 << i
	}
	return s
}

// manifest lists the hashes of a payload's parts, so that each can be checked and passed on alone.
// The payload's origin signs it: a relay cannot make others spread false parts. It is immutable.
type manifest struct {
	payload   chain.Hash
	size      int
	hashes    []chain.Hash
	root      chain.Hash // of the fields above
	author    consensus.ID
	signature []byte
}

func ceilDiv(a, b int) int { return (a + b - 1) / b }

func (m *manifest) partBytes() int { return max(partBytesMin, ceilDiv(m.size, partsMax)) }
func (m *manifest) all() partSet   { return 1<<len(m.hashes) - 1 }

func (m *manifest) split(payload []byte) [][]byte {
	return slices.Collect(slices.Chunk(payload, m.partBytes()))
}

func newManifest(c *Config, hash chain.Hash, payload []byte) *manifest {
	m := &manifest{payload: hash, size: len(payload), author: c.Self}
	for _, part := range m.split(payload) {
		m.hashes = append(m.hashes, chain.HashOf(part))
	}
	m.root = chain.HashOf(m.content())
	return m
}

// matches reports whether part is the payload's part of that number.
func (m *manifest) matches(i int, part []byte) bool {
	return len(part) == min(m.partBytes(), m.size-i*m.partBytes()) && chain.HashOf(part) == m.hashes[i]
}

func (m *manifest) content() []byte {
	b := cbor.AppendUint(appendHash([]byte{tagManifest}, m.payload), uint64(m.size))
	for _, h := range m.hashes {
		b = appendHash(b, h)
	}
	return b
}

func (m *manifest) encode() []byte {
	return cbor.AppendBytes(appendID(m.content(), m.author), m.signature)
}

func readManifest(r *cbor.Reader) *manifest {
	m := &manifest{payload: readHash(r), size: int(r.Uint(1 << 30))}
	if m.size <= partBytesMin {
		r.Fail(cbor.ErrEncoding, "a manifest for %d bytes, minimum is %d", m.size, partBytesMin+1)
	}
	for range ceilDiv(m.size, m.partBytes()) {
		m.hashes = append(m.hashes, readHash(r))
	}
	m.root, m.author, m.signature = chain.HashOf(m.content()), readID(r), r.Bytes(proofBytesMax)
	return m
}
