package mysticeti

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/internal/dagtest"
)

func TestDecisionWaitsForANewTick(t *testing.T) {
	for want, tick := range map[string]func(round uint64) uint64{
		"3d | 7d | 12a":                func(round uint64) uint64 { return 1 + round/5 },
		"3d | 11d":                     func(uint64) uint64 { return 1 },
		"3d | 6c | 9b | 12a":           func(round uint64) uint64 { return 10 * round },
		"1b | 2c | 3d | 4a | 7d | 10c": func(round uint64) uint64 { return round - min(round, 4) },
	} {
		headers := dagtest.ParseWith("abcd"+dagtest.Full(13), func(f dag.Signed) dag.Header { return f.Value.WithTick(tick(f.Slot)) })
		require.Equal(t, want, observe(t, shape(1), headers).Leaders())
	}
}

// ordered returns the batches of each decision in a full DAG. kib has the sizes of those that are not empty.
func ordered(t *testing.T, kib map[string]uint32) (decisions []string) {
	headers := dagtest.ParseWith("abcd"+dagtest.Full(13), func(f dag.Signed) dag.Header {
		f.Value.Bytes = kib[strings.TrimRight(string(f.Value.Batch[:]), "\x00")] << 10
		return f.Value.WithTick(f.Slot)
	})
	for decision := range strings.SplitSeq(observe(t, shape(1), headers).Order(), "|") {
		decisions = append(decisions, strings.Join(slices.DeleteFunc(strings.Fields(decision), func(b string) bool { return kib[b] == 0 }), " "))
	}
	return decisions
}

func TestBatchesBeyondABlockWait(t *testing.T) {
	require.Equal(t, []string{"1b 1c 2c", "1a", "2a", ""}, ordered(t, map[string]uint32{"1a": 700, "2a": 700, "1b": 200, "1c": 100, "2c": 100}))
	require.Equal(t, []string{"1b", "", "", ""}, ordered(t, map[string]uint32{"1a": 769, "2a": 1, "1b": 768}), "an oversized batch holds up only its author")
	require.Equal(t, []string{"1a 1c 1d", "1b 4a 4c", "4d", ""},
		ordered(t, map[string]uint32{"1b": 256, "1a": 192, "1c": 192, "1d": 192, "4a": 192, "4c": 192, "4d": 192}), "the largest batch gets its turn")
}

func TestBatchMustHaveTheStatedTick(t *testing.T) {
	for tick := range uint64(3) {
		h, e := dagtest.Header(1, 'a', nil), dagtest.Epoch(t, 4, 4)
		h.Value = h.Value.WithTick(tick)
		require.Error(t, dag.CheckHeader(e, h), "version 0 has no ticks")
		e.Version = 1
		require.NoError(t, dag.CheckHeader(e, h))
		r := dagtest.Start(t, family(shape(1)), e)
		r.Starved = true
		r.Receive(h)
		r.Receive(host.Validated{Token: 1, Body: h.Value.Batch, Valid: true, Tick: 1})
		require.Equal(t, tick == 1, slices.Contains(r.Fired, "AddBlock "+dag.RefOf(h).String()))
	}
}

// The first decision after a change of members may be the last of its graph.
func TestFirstLeaderCannotEndAnEpochAlone(t *testing.T) {
	e := dagtest.Epoch(t, 4, 4)
	e.First, e.Version = 2, 1
	observer := dagtest.Start(t, family(shape(1)), e)
	for _, h := range dagtest.ParseWith("abcd"+dagtest.Full(5), func(f dag.Signed) dag.Header { return f.Value.WithTick(0) }) {
		observer.Receive(h)
	}
	require.Equal(t, "3d | 4a", observer.Leaders())

	e.Self = 0
	a := dagtest.Start(t, family(shape(1)), e)
	for _, h := range dagtest.Parse("bcd") {
		if h.Author != 1 {
			h.Value = h.Value.WithTick(0)
		}
		a.Receive(h)
	}
	a.Propose()
	h, _ := a.Propose()
	second := dag.NewVertex(h)
	require.Len(t, second.Parents, 3)
	require.Zero(t, second.Vote(dag.Slot{Round: 1, Leader: 1}), "a vote for a header of version 0")
}

// Members sign these bytes, and stores hold them. The digest is that of v0.4.0.
func TestProofsWithTicksKeepTheirBytes(t *testing.T) {
	headers := dagtest.ParseWith("abcd"+dagtest.Full(13), func(f dag.Signed) dag.Header {
		f.Value.Bytes = uint32(1+f.Author) * 50_000
		return f.Value.WithTick(f.Slot)
	})
	var proofs []byte
	for _, d := range observe(t, shape(1), headers).Decided {
		proofs = append(proofs, d.Proof...)
	}
	require.Equal(t, "78da2ea362779cce2f640fad7db33b76103a21aa37581ca08f7d6e6b735790c8", fmt.Sprintf("%x", sha256.Sum256(proofs)))
}
