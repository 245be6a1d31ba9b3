package mysticeti

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/internal/dagtest"
)

func TestMalformedHeaders(t *testing.T) {
	a, b, c := dag.Ref{Round: 2}, dag.Ref{Round: 2, Author: 1}, dag.Ref{Round: 2, Author: 2}
	on := func(parents ...dag.Ref) dag.Signed { return dagtest.Header(3, 'a', parents) }
	for want, f := range map[string]dag.Signed{
		"of round 0":               {},
		"of round 281474976710656": {Slot: 1 << 48},
		"a batch of":               {Slot: 1, Value: dag.Header{Bytes: host.BodyBytesMax + 1}},
		"1 bytes of links":         {Slot: 1, Value: dag.Header{Links: "x"}},
		"link to member 1":         on(a, b, b),
		"link to member 4":         on(a, b, dag.Ref{Round: 2, Author: 4}),
		"links to round 3":         on(a, b, c, dag.Ref{Round: 3, Author: 3}),
		"links to round 0":         on(a, b, c, dag.Ref{Author: 3}),
		"a weight of 2":            on(a, b, dag.Ref{Round: 1, Author: 3}),
	} {
		require.ErrorContains(t, dag.CheckHeader(dagtest.Epoch(t, 4, 0), f), want)
	}
	require.Panics(t, func() { WithLeaders(0) })
}

func TestBatchMustHaveTheStatedSize(t *testing.T) {
	h := dagtest.Header(1, 'a', nil)
	for h.Value.Bytes = range 2 {
		r := observe(t, shape(1), []dag.Signed{h})
		require.Equal(t, h.Value.Bytes == 0, slices.Contains(r.Fired, "AddBlock "+dag.RefOf(h).String()))
	}
}

func TestQuorumsAreByWeight(t *testing.T) {
	e := dagtest.Epoch(t, 4, 4)
	members := e.Members.Members()
	members[3].Weight = 100
	var err error
	e.Members, err = consensus.NewSet(members...)
	require.NoError(t, err)
	require.ErrorContains(t, dag.CheckHeader(e, dagtest.Parse("abc; a")[3]), "a weight of 3")
	r := dagtest.Start(t, WithLeaders(1), e)
	for _, h := range dagtest.Parse("d; d; d; d; d") {
		r.Receive(h)
	}
	require.Equal(t, "1d | 2d | 3d", r.Leaders())
}

func TestLargeHistoryIsSplit(t *testing.T) {
	var g dag.Graph
	for _, h := range dagtest.Parse("abcd; abcd") {
		v := dag.NewVertex(h)
		v.Bytes = 10 << 20
		if v.Author == 0 {
			v.Bytes = host.BodyBytesMax
		}
		g = g.With(v)
	}
	var parts [][]chain.Hash
	leaders := []dag.Ref{g.Round(2)[2].Ref, g.Round(2)[3].Ref}
	for c := (dag.Commit{Ordered: make([]uint64, 4)}); c.Round < 2; {
		var batches []chain.Hash
		c, batches = c.Next(dag.Committee{}, g.After(c), leaders, 16)
		parts = append(parts, batches)
	}
	b := dagtest.Batch
	require.Equal(t, [][]chain.Hash{{b("1a")}, {b("1b"), b("1c")}, {b("1d"), b("2c")}, {b("2d")}}, parts)
}

func FuzzHeaderAndProof(f *testing.F) {
	f.Add(uint64(2), []byte(dagtest.Parse("abc; a")[3].Value.Links))
	f.Fuzz(func(t *testing.T, round uint64, raw []byte) {
		h := dag.Signed{Slot: round, Value: dag.Header{Links: string(raw)}}
		if dag.CheckHeader(dagtest.Epoch(t, 4, 4), h) == nil {
			require.Equal(t, h.Value, dag.NewHeader(chain.Hash{}, 0, dag.NewVertex(h).Parents))
			require.Empty(t, observe(t, shape(2), []dag.Signed{h}).Decided)
		}
		_, err := dag.New(shape(2)).CommitOf(host.Decide{Height: round, Proof: raw, Bodies: []chain.Hash{chain.HashOf(raw)}})
		require.Error(t, err)
	})
}
