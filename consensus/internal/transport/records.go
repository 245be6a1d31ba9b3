package transport

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
)

// The first byte of a record in the votes and subscribe sessions, or of a fetch request.
const (
	tagFact     byte = iota // the bytes of a fact
	tagInline               // a small payload, ahead of the fact that names it
	tagManifest             // the description of a large one, likewise
	tagHave
	tagHeights

	tagNear   // fingerprints of the members whose facts need no relay
	tagRepair // fingerprints of the facts that the sender has

	tagParts
	tagWhole
	tagDecisions

	// These go only to a peer that has shown that it knows them: see features.
	tagRecipe      // a recipe, or the request for one
	tagHaveCompact // tagHave from a peer that also serves the recipe and cells
	tagCells
	tagBundle // several small records
	tagPlan   // in the subscribe session
	tagSubset // tagRepair with the lowest fingerprints of all facts, instead of those of the newest
)

// features are the additions to the sessions that a subscriber understands. They travel in the
// salt of tagNear, and unknown bits are ignored. A peer of v0.9.0 uses only those that we announce.
type features uint64

const (
	featureBundles features = 1 << iota
	featureRecipes
	featurePlans
	featureSubsets
)

const (
	fingerprintsMax = 1 << 15
	heightMax       = 1 << 62 // keeps sums of heights from overflowing
)

func tagged(tag byte, body []byte) []byte {
	return append(append(make([]byte, 0, 1+len(body)), tag), body...)
}

// have announces what the sender can serve of a payload.
type have struct {
	payload  chain.Hash
	root     chain.Hash // of the manifest that parts refers to; zero without one
	parts    partSet
	complete bool
	start    uint64 // the part at which the origin wants this receiver to begin
	compact  bool   // the sender has the recipe
}

func (h have) encode() []byte {
	b := appendHash(appendHash([]byte{tagHave}, h.payload), h.root)
	if h.compact {
		b[0] = tagHaveCompact
	}
	return cbor.AppendUint(cbor.AppendBool(cbor.AppendUint(b, uint64(h.parts)), h.complete), h.start)
}

// heights is the range of decisions that the sender can serve.
type heights struct{ first, last uint64 }

func (h heights) encode() []byte {
	return cbor.AppendUint(cbor.AppendUint([]byte{tagHeights}, h.first), h.last)
}

// inline is a payload that is pushed whole.
type inline struct {
	hash chain.Hash
	data []byte
}

func (p inline) encode() []byte { return tagged(tagInline, p.data) }

// notice is a record of the votes session other than a fact or a bundle: inline, *manifest, *recipe,
// have or heights.
type notice interface{ encode() []byte }

func decodeNotice(record []byte) (notice, error) {
	r := cbor.NewReader("notice", record)
	var n notice
	switch tag := byte(r.Uint(math.MaxUint8)); tag {
	case tagInline:
		data := r.Rest()
		if len(data) > partBytesMin {
			return nil, fmt.Errorf("transport: an inline payload of %d bytes, limit is %d", len(data), partBytesMin)
		}
		return inline{chain.HashOf(data), data}, nil
	case tagManifest:
		n = readManifest(&r)
	case tagRecipe:
		return decodeRecipe(record)
	case tagHave, tagHaveCompact:
		n = have{readHash(&r), readHash(&r), partSet(readUint(&r)), r.Bool(), r.Uint(partsMax - 1), tag == tagHaveCompact}
	case tagHeights:
		n = heights{r.Uint(heightMax), r.Uint(heightMax)}
	default:
		r.Fail(cbor.ErrEncoding, "unknown tag %d", tag)
	}
	return n, r.End()
}

// summary is a record of the subscribe session: a set of members or of facts.
type summary struct {
	tag          byte
	height, salt uint64   // with tagNear, salt holds the features
	fingerprints []uint64 // sorted
}

// fingerprint abbreviates bytes. A fresh salt keeps an author from preparing collisions.
func fingerprint(salt uint64, b []byte) uint64 {
	var buffer [256]byte
	h := chain.HashOf(append(binary.BigEndian.AppendUint64(buffer[:0], salt), b...))
	return binary.BigEndian.Uint64(h[:])
}

func (s summary) has(f uint64) bool {
	_, ok := slices.BinarySearch(s.fingerprints, f)
	return ok
}

// lacks reports whether a summary with tagSubset shows that its sender lacks a fact.
func (s summary) lacks(f uint64) bool {
	i, found := slices.BinarySearch(s.fingerprints, f)
	return !found && i < fingerprintsMax
}

func (s summary) encode() []byte {
	b := cbor.AppendArray(cbor.AppendUint(cbor.AppendUint([]byte{s.tag}, s.height), s.salt), len(s.fingerprints))
	for _, f := range s.fingerprints {
		b = cbor.AppendUint(b, f)
	}
	return b
}

func decodeSummary(record []byte) (summary, error) {
	r := cbor.NewReader("summary", record)
	s := summary{tag: byte(r.Uint(math.MaxUint8)), height: r.Uint(heightMax), salt: readUint(&r)}
	if s.tag != tagNear && s.tag != tagRepair && s.tag != tagSubset {
		r.Fail(cbor.ErrEncoding, "unknown tag %d", s.tag)
	}
	for range r.List(fingerprintsMax, 1) {
		s.fingerprints = append(s.fingerprints, readUint(&r))
	}
	if !slices.IsSorted(s.fingerprints) {
		r.Fail(cbor.ErrEncoding, "fingerprints out of order")
	}
	return s, r.End()
}

// query is a request of the fetch session. The answer is a prefix of the items asked for.
type query struct {
	tag           byte
	payload, root chain.Hash // payload for tagWhole, both for tagParts, tagCells and tagRecipe
	parts         []byte     // their numbers, in the order wanted
	cells         []cellSet  // of each part, for tagCells
	from, count   uint64     // heights, for tagDecisions
}

func (q query) items() int {
	switch q.tag {
	case tagParts, tagCells:
		return len(q.parts)
	case tagDecisions:
		return int(q.count)
	}
	return 1
}

func (q query) encode() []byte {
	b := []byte{q.tag}
	switch q.tag {
	case tagParts, tagCells:
		b = cbor.AppendBytes(appendHash(appendHash(b, q.payload), q.root), q.parts)
		for _, cells := range q.cells {
			b = cbor.AppendUint(b, uint64(cells))
		}
		return b
	case tagRecipe:
		return appendHash(appendHash(b, q.payload), q.root)
	case tagDecisions:
		return cbor.AppendUint(cbor.AppendUint(b, q.from), q.count)
	}
	return appendHash(b, q.payload)
}

func decodeQuery(b []byte) (query, error) {
	r := cbor.NewReader("query", b)
	q := query{tag: byte(r.Uint(math.MaxUint8))}
	switch q.tag {
	case tagParts:
		q.payload, q.root, q.parts = readHash(&r), readHash(&r), r.Bytes(partsMax)
	case tagCells:
		q.payload, q.root, q.parts = readHash(&r), readHash(&r), r.Bytes(partsMax)
		for range q.parts {
			q.cells = append(q.cells, cellSet(readUint(&r)))
		}
	case tagRecipe:
		q.payload, q.root = readHash(&r), readHash(&r)
	case tagWhole:
		q.payload = readHash(&r)
	case tagDecisions:
		q.from, q.count = r.Uint(heightMax), r.Uint(rangeMax)
	default:
		r.Fail(cbor.ErrEncoding, "unknown tag %d", q.tag)
	}
	return q, r.End()
}
