package mysticeti

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/internal/dagtest"
)

const emptyBytes = 90

// weighted returns an observer of version 3 among four members with these weights.
func weighted(t *testing.T, weights ...consensus.Weight) *dagtest.Replica {
	e := dagtest.Epoch(t, 4, 4)
	members := e.Members.Members()
	for i := range members {
		members[i].Weight = weights[i]
	}
	var err error
	e.Members, err = consensus.NewSet(members...)
	require.NoError(t, err)
	e.Version = 3
	return dagtest.Start(t, family(shape(1)), e)
}

// shares has each member put so many bytes into each batch of a full DAG. It returns the number of blocks
// and, by member, the ordered bytes and the blocks in which it comes first.
func shares(t *testing.T, r *dagtest.Replica, sizes ...uint32) (blocks int, bytes, firsts [4]int) {
	for _, h := range dagtest.ParseWith("abcd"+dagtest.Full(600), func(f dag.Signed) dag.Header {
		f.Value.Bytes = sizes[f.Author]
		return f.Value.WithTick(f.Slot).WithWeights()
	}) {
		r.Receive(h)
		r.Receive(host.Applied{Height: uint64(len(r.Decided))})
	}
	for decision := range strings.SplitSeq(r.Order(), "|") {
		total := 0
		for i, batch := range strings.Fields(decision) {
			author := batch[len(batch)-1] - 'a'
			bytes[author] += int(sizes[author])
			total += int(sizes[author])
			if i == 0 {
				firsts[author]++
			}
		}
		require.LessOrEqual(t, total, host.SlotBytesMax)
	}
	return len(r.Decided), bytes, firsts
}

func TestFullBlocksAreSharedByWeight(t *testing.T) {
	weights, size := []consensus.Weight{10, 20, 30, 40}, uint32(host.SlotBytesMax/6)
	blocks, bytes, _ := shares(t, weighted(t, weights...), size/2, size, size, size)
	require.Greater(t, bytes[0]+bytes[1]+bytes[2]+bytes[3], blocks*host.SlotBytesMax*9/10)
	require.InDelta(t, 0.14, float64(bytes[0])/float64(blocks*host.SlotBytesMax), 0.04, "a tenth, and its head starts")
	require.Greater(t, bytes[3], bytes[1]*5/4)

	blocks, _, firsts := shares(t, weighted(t, weights...), 1000, 1000, 1000, 1000)
	for member, weight := range weights {
		require.InDelta(t, float64(weight)/100, float64(firsts[member])/float64(blocks), 0.07, "the first batch may take all work")
	}
}

func TestLightMemberCannotFillEmptyBlocks(t *testing.T) {
	light := []consensus.Weight{1, 1e9, 1e9, 1e9}
	blocks, bytes, _ := shares(t, weighted(t, light...), 200, emptyBytes, emptyBytes, emptyBytes)
	require.Greater(t, blocks, 150)
	require.Zero(t, bytes[0])
	_, bytes, firsts := shares(t, weighted(t, light...), emptyBytes, emptyBytes, emptyBytes, emptyBytes)
	require.InDelta(t, bytes[1], bytes[0], 3*emptyBytes, "empty batches are ordered, so that the graph is pruned")
	require.Zero(t, firsts[0])

	allowance := host.SlotBatchBytes(1, 100)
	blocks, bytes, _ = shares(t, weighted(t, 1, 33, 33, 33), uint32(allowance), emptyBytes, emptyBytes, emptyBytes)
	require.InEpsilon(t, blocks*allowance, bytes[0], 0.1, "one allowance per block, and not per round")
	_, bytes, _ = shares(t, weighted(t, 1, 33, 33, 33), host.SlotBytesMax/2, emptyBytes, emptyBytes, emptyBytes)
	require.InDelta(t, 7, bytes[0]/(host.SlotBytesMax/2), 6, "about one round in a hundred is its turn")
}

// The tick of a batch that nobody has validated must not move the blocks' time.
func TestOmittedBatchIsNotFetched(t *testing.T) {
	r := weighted(t, 1, 1e9, 1e9, 1e9)
	for _, h := range dagtest.ParseWith("abcd"+dagtest.Full(24), func(f dag.Signed) dag.Header {
		if f.Author == 0 && f.Slot > 8 {
			f.Value.Bytes = 1000
			return f.Value.WithTick(1000 + f.Slot) // in the header of an older version
		}
		return f.Value.WithTick(1).WithWeights()
	}) {
		before := len(r.Fired)
		r.Receive(h)
		requested := slices.Contains(r.Fired[before:], "RequestBatch "+dag.RefOf(h).String())
		require.Equal(t, h.Value.Bytes == 0, requested)
		require.Contains(t, r.Fired[before:], "AddBlock "+dag.RefOf(h).String())
	}
	require.Len(t, r.Decided, 3, "without a new tick, a decision takes eight rounds")
	last, err := dag.New(shape(1)).CommitOf(r.Decided[2])
	require.NoError(t, err)
	require.EqualValues(t, 3, last.Tick)
}

// A header that understates its size must not make the host store its batch.
func TestRequestStatesTheLimitOfABatch(t *testing.T) {
	r := weighted(t, 1, 1e9, 1e9, 1e9)
	for _, h := range dagtest.ParseWith("abcd"+dagtest.Full(12), func(f dag.Signed) dag.Header {
		return f.Value.WithTick(f.Slot).WithWeights()
	}) {
		want := host.SlotBytesMax
		if len(r.Decided) == 0 {
			want = 0 // a decision of an older version may need the batch
		} else if h.Author == 0 {
			want = host.SlotBatchBytes(1, 3e9+1)
		}
		r.Receive(h)
		require.Equal(t, want, r.Asked.BytesMax, "%v", dag.RefOf(h))
	}
	require.NotEmpty(t, r.Decided)
}

func TestHeaderOfVersion3(t *testing.T) {
	h, e := dagtest.Header(1, 'a', nil), dagtest.Epoch(t, 4, 4)
	h.Value = h.Value.WithTick(7).WithWeights()
	e.Version = 2
	require.Error(t, dag.CheckHeader(e, h))
	e.Version = 3
	require.NoError(t, dag.CheckHeader(e, h))
	require.EqualValues(t, 7, dag.NewVertex(h).Tick)
	h.Value.Links = h.Value.Links[:8] + "\x04"
	require.Error(t, dag.CheckHeader(e, h))
}
