package up

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/cluster"
	"github.com/synodkit/synod/stm"
)

// TestPlantedFaults: a fault that does not bite fails the run, and says which evidence is missing.
func TestPlantedFaults(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		o     Options
		limit time.Duration
		want  string
	}{
		"a kill that does nothing": {Options{Nodes: 2, Kill: true, plant: plant{inert: true}},
			3 * time.Second, `--kill-restart did not bite, missing: the end of process \d+`},
		"a cut that leaves all connected": {Options{Nodes: 3, Partition: true, plant: plant{inert: true}},
			1500 * time.Millisecond, `--partition did not bite, missing: the end of the connections across the cut`},
	} {
		t.Run(name, func(t *testing.T) {
			tc.o.limits = limits{fault: tc.limit}
			s, err := planted(t, tc.o)
			require.Error(t, err)
			require.Regexp(t, tc.want, err.Error())
			require.True(t, s.Converged, err)
			require.Zero(t, s.Partitions)
		})
	}
}

// dropping is a node that answers each transfer with one verdict, and keeps none.
type dropping struct {
	cluster.Handle
	verdict error
}

func (d dropping) Submit(_ context.Context, raw []byte) (chain.Hash, error) {
	return chain.HashOf(raw), d.verdict
}

// loadDropping simulates two nodes under load, of which some drop their transfers.
func loadDropping(t *testing.T, verdict error, nodes ...int) (summary, error) {
	return planted(t, Options{Nodes: 2, Until: 10, Load: 100, Simulate: true, Runs: 1, plant: plant{launch: func(l *cluster.Launch) {
		announce := l.Up
		if slices.Contains(nodes, l.Index) {
			l.Up = func(ctx context.Context, in cluster.Instance) error {
				in.Handle = dropping{in.Handle, verdict}
				return announce(ctx, in)
			}
		}
	}}})
}

// TestPlantedLoss: a node that promises to keep transfers and does not is found out.
func TestPlantedLoss(t *testing.T) {
	s, err := loadDropping(t, nil, 1)
	require.Error(t, err)
	require.Regexp(t, `(^|; )\d+ accepted transfers are neither on the common chain nor in a mempool: [0-9a-f]{8}, accepted by node1 in slot \d+`, err.Error())
	require.NotContains(t, err.Error(), "no transfer came onto the chain")
	require.Positive(t, s.TxsOnChain)
	require.Greater(t, s.TxsAccepted, s.TxsOnChain+s.TxsPending)

	s, err = loadDropping(t, nil, 0, 1)
	require.ErrorContains(t, err, "no transfer came onto the chain under --load 100, though")
	require.Zero(t, s.TxsOnChain)
}

// TestPlantedRefusal: a load of which nothing is accepted shows nothing, and says why.
func TestPlantedRefusal(t *testing.T) {
	s, err := loadDropping(t, &api.StatusError{Status: http.StatusBadRequest, Reason: "not today"}, 0, 1)
	require.EqualError(t, err, "no transfer was accepted under --load 100 (not today (HTTP 400)) (repeat with --simulate --seed 0)")
	require.Zero(t, s.TxsAccepted)
	require.Positive(t, s.TxsRefused)
}

// TestKillEvidence: of what has to be seen, the first that was not is named.
func TestKillEvidence(t *testing.T) {
	e := killEvidence{pid: 7, pidAfter: 7, height: 3, heightTo: 3, exit: cluster.Exit{How: "exit status 0"}}
	for _, step := range []struct {
		want string
		see  func()
	}{
		{"a block that the child has forged", func() { e.forged = true }},
		{"the end of process 7", func() { e.ended = true }},
		{"an exit by SIGKILL (process 7: exit status 0)", func() { e.exit.Killed = true }},
		{"a new process that listens", func() { e.again = true }},
		{"a new process (it has number 7 again)", func() { e.pidAfter = 8 }},
		{"a chain longer than 3, the height when it was killed (it is at 3)", func() { e.caughtUp = true }},
	} {
		require.Equal(t, step.want, strings.Join(e.missing(), ", "))
		step.see()
	}
	require.Empty(t, e.missing())
}

// TestPartitionEvidence: the same for a partition.
func TestPartitionEvidence(t *testing.T) {
	var e partitionEvidence
	for _, step := range []struct {
		want string
		see  func()
	}{
		{"connections across the cut, before it", func() { e.linked = true }},
		{"the end of the connections across the cut", func() { e.cut = true }},
		{"different blocks at one height on both sides, or, if blocks are final, more of them on one", func() { e.diverged = true }},
		{"one chain again after healing, a rollback after healing, on the side that gave way", func() { e.together = true }},
		{"a rollback after healing, on the side that gave way", func() { e.rollbacks = true }},
	} {
		require.Equal(t, step.want, strings.Join(e.missing(), ", "))
		step.see()
	}
	require.Empty(t, e.missing())
}

// fixed is nodes that stand still.
type fixed []struct {
	blocks    []chain.Hash
	rollbacks uint64
}

func (f fixed) Len() int { return len(f) }

func (f fixed) Node(_ *stm.Tx, i int) view {
	return view{Status: api.Status{Height: uint64(len(f[i].blocks)), Rollbacks: f[i].rollbacks}}
}
func (f fixed) HashAt(_ *stm.Tx, i int, number uint64) (chain.Hash, bool) {
	if number == 0 || number > uint64(len(f[i].blocks)) {
		return chain.Hash{}, false
	}
	return f[i].blocks[number-1], true
}

// TestDiverged: the first block in which the sides differ is found, if both have one of that height; and one chain again is the same block there.
func TestDiverged(t *testing.T) {
	whole, other := hashesOf(6, 99, 0), hashesOf(6, 4, 7)
	for name, tc := range map[string]struct {
		majority, minority []chain.Hash
		height             uint64 // of the divergence; 0: none
		reunited           bool   // at block 4
	}{
		"same":            {whole, whole, 0, true},
		"one behind":      {whole, whole[:3], 0, false},
		"forked":          {whole, other, 4, false},
		"forked, shorter": {whole, other[:4], 4, false},
		"forked, longer":  {whole[:5], other, 4, false},
		"not yet forked":  {whole[:3], other, 0, false},
		"from the start":  {hashesOf(2, 1, 3), hashesOf(2, 1, 4), 1, false},
		"nothing":         {nil, nil, 0, false},
	} {
		n := &network{chains: fixed{{blocks: tc.majority}, {blocks: tc.minority}}, minority: []int{1}}
		err := stm.Do(t.Context(), func(tx *stm.Tx) error {
			where, found := n.diverged(tx)
			require.Equal(t, tc.height > 0, found, name)
			require.Equal(t, tc.height, where.height, name)
			if found {
				require.NotEqual(t, where.majority, where.minority)
			}
			require.Equal(t, tc.reunited, n.agreed(tx, 4), name)
			return nil
		})
		require.NoError(t, err)
	}
}

// TestGaveWay: a rollback is asked of the side that holds another block than during the cut, whichever that is, and of no other.
func TestGaveWay(t *testing.T) {
	ours, theirs := hashesOf(6, 4, 1), hashesOf(6, 4, 2)
	where := split{height: 4, majority: ours[3], minority: theirs[3]}
	for name, tc := range map[string]struct {
		now                []chain.Hash // on both sides
		majority, minority uint64       // rollbacks; before they were 1
		want               bool
	}{
		"the minority":                   {ours, 1, 2, true},
		"the minority, without a trace":  {ours, 2, 1, false},
		"the majority":                   {theirs, 2, 1, true},
		"the majority, without a trace":  {theirs, 1, 2, false},
		"both, for a third block":        {hashesOf(6, 4, 3), 2, 2, true},
		"both, of which one has counted": {hashesOf(6, 4, 3), 2, 1, false},
		"too short":                      {ours[:3], 2, 2, false},
	} {
		n := &network{minority: []int{1}, chains: fixed{
			{blocks: tc.now, rollbacks: tc.majority}, {blocks: tc.now, rollbacks: tc.minority},
		}}
		got, err := stm.Query(t.Context(), func(tx *stm.Tx) bool {
			return n.gaveWay(tx, [2]view{{Status: api.Status{Rollbacks: 1}}, {Status: api.Status{Rollbacks: 1}}}, where)
		})
		require.NoError(t, err)
		require.Equal(t, tc.want, got, name)
	}
}
