package gen_test

import (
	"bytes"
	"math"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/fxamacker/cbor/v2"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p/internal/measure"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/protogen/gen"
	"github.com/synodkit/synod/p2p/protogen/gen/testdata/kinds"
	"github.com/synodkit/synod/p2p/table"
)

func kindsSamples() []table.Message {
	number := uint16(300)
	full := &kinds.Kinds{
		Flag: true, Small: 255, Size: math.MaxUint32, Large: math.MaxUint64, Signed: math.MinInt16, Delta: math.MinInt64, Word: "wörd", Blob: []byte{1, 2},
		Key: kinds.Key{1, 2, 3}, Point: chain.Point{Slot: 24}, Maybe: &chain.Tip{BlockNo: 256}, Number: &number,
		Pair: kinds.Pair{A: 65536, Inner: &kinds.Pair2{N: -25}}, Pairs: []kinds.Pair{{A: 1}, {B: 23}}, Keys: []kinds.Key{{9}},
		Grid: [][]uint16{{1}, {}, {2, 3}}, Three: [3]uint16{1, 24, 256}, Blobs: [][]byte{{}, {7}},
	}
	return []table.Message{full, &kinds.Kinds{}, header(), &kinds.Block{Body: []byte{1}}, &kinds.Odd{Share: 0.5, Names: map[string]uint8{"a": 1}}}
}

func header() *kinds.Header {
	some := func(n int) []byte { return bytes.Repeat([]byte{byte(n)}, n) }
	return &kinds.Header{Slot: 123456789, No: 6172839, BodySize: 1024, Prev: some(32), BodyHash: some(32), Issuer: some(32), Proof: some(80), Signature: some(64)}
}

func block() *kinds.Block {
	return &kinds.Block{Header: *header(), Body: make([]byte, 1024)}
}

func TestGeneratedCodecs(t *testing.T) {
	files, err := gen.Files(kinds.Protocol(), gen.Config{Package: "kinds"})
	require.NoError(t, err)
	require.NoError(t, gen.Check("testdata/kinds", files))
	require.NotContains(t, string(files[0].Data), "func (m *Odd) AppendCBOR", "a map and a float stay with reflection")
}

// Generated code and fxamacker's reflection accept the same bytes, give the same values, and encode them to the same bytes.
func FuzzKinds(f *testing.F) { p2ptest.FuzzMessages(f, kinds.Protocol(), kindsSamples()...) }

// BenchmarkCodec is a header of 270 bytes and a block with a body of 1 KB, by generated code and by fxamacker's reflection. Both encode into a buffer that they are given,
// decode into the same type, which owns its memory, and refuse what is not canonical: fxamacker can do that only by encoding again what it has decoded. How it decodes
// without is published too (peer=lenient). It runs on one processor, and the collector between the rounds:
// both make the same garbage, and what that costs is a matter of the heap.
func BenchmarkCodec(b *testing.B) {
	peer := newReflection(b)
	for _, c := range []struct {
		name      string
		m, target table.Message
	}{
		{"header", header(), new(kinds.Header)},
		{"block", block(), new(kinds.Block)},
	} {
		body, err := c.m.AppendTo(nil)
		require.NoError(b, err)
		require.Equal(b, body, peer.encode(c.m), "byte-identical")
		require.True(b, peer.decode(body, c.target))
		require.Equal(b, c.m, c.target)
		encode := func() { body, _ = c.m.AppendTo(body[:0]) }
		decode := func() { _ = c.target.ParseFrom(body) }
		beside(b, "what="+c.name+"/do=encode", encode, func() { peer.encode(c.m) })
		beside(b, "what="+c.name+"/do=decode", decode, func() { peer.decode(body, c.target) })
		beside(b, "what="+c.name+"/do=decode/peer=lenient", decode, func() { _ = peer.dec.Unmarshal(body, c.target) })
	}
}

func beside(b *testing.B, name string, ours, peer func()) {
	b.Run(name, func(b *testing.B) {
		heap := make([]byte, 64<<20) // beside it the runtime does not give back to the system what a round leaves
		defer runtime.KeepAlive(heap)
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
		defer debug.SetGCPercent(debug.SetGCPercent(-1))
		measure.Beside(b, 3000, ours, peer)
	})
}

// reflection is fxamacker's codec, made as strict as it can be.
type reflection struct {
	enc    cbor.UserBufferEncMode
	dec    cbor.DecMode
	buffer bytes.Buffer
}

func newReflection(b *testing.B) *reflection {
	enc, err := cbor.CoreDetEncOptions().UserBufferEncMode()
	require.NoError(b, err)
	dec, err := cbor.DecOptions{IndefLength: cbor.IndefLengthForbidden, TagsMd: cbor.TagsForbidden}.DecMode()
	require.NoError(b, err)
	return &reflection{enc: enc, dec: dec}
}

func (r *reflection) encode(m table.Message) []byte {
	r.buffer.Reset()
	_ = r.enc.MarshalToBuffer(m, &r.buffer)
	return r.buffer.Bytes()
}

func (r *reflection) decode(b []byte, m table.Message) (canonical bool) {
	return r.dec.Unmarshal(b, m) == nil && bytes.Equal(r.encode(m), b)
}
