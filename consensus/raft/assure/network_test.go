package assure

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/sim"
)

func TestLatencies(t *testing.T) {
	for what, run := range latencies() {
		require.NoError(t, run(1).Err, what)
	}
}

// Servers join, all at once and from a snapshot; the old ones leave, the leader among them; another takes over when asked.
func TestMembership(t *testing.T) {
	c := assure.Cluster{Protocol: raft.Protocol(), Members: 3, Spares: 3, Configure: func(_ int, c *host.Config) { c.Log.SnapshotEvery, c.Log.Trailing = 20, 5 }}
	var change host.MemberChange
	for i := range 3 {
		change.Add, change.Remove = append(change.Add, host.LogMember{ID: assure.ID(3 + i)}), append(change.Remove, assure.ID(i))
	}
	r := sim.Run(1, func(ctx context.Context) error {
		return c.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			l, err := n.Leader(ctx)
			for i := 0; i < 50 && err == nil; i++ {
				_, err = l.Propose(ctx, []byte("x"))
			}
			require.NoError(t, err)
			require.NoError(t, l.ChangeMembers(ctx, change))
			require.NoError(t, n.Stop(ctx, 0, 1, 2, 5))
			l, err = n.Leader(ctx)
			require.NoError(t, err)
			require.NoError(t, n.Start(ctx, 5))
			require.NoError(t, n.Reach(ctx, 54, 5))
			require.NoError(t, l.TransferLeadership(ctx, assure.ID(5)))
			_, err = n.Leader(ctx, 5)
			return err
		})
	})
	require.NoError(t, r.Err)
}

// Two runs of one seed are one run: nothing depends on the order of a map.
func TestDeterministic(t *testing.T) {
	run := networks()["everything"]
	for seed := range uint64(5) {
		require.Equal(t, run(seed).Hash, run(seed).Hash, "seed %d", seed)
	}
}
