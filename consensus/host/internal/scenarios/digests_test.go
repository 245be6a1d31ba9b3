package scenarios_test

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/snowman"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func unevenMembers() []consensus.Member {
	return []consensus.Member{{ID: assure.ID(0), Weight: 5}, {ID: assure.ID(1), Weight: 1}, {ID: assure.ID(2), Weight: 1}}
}

// stallAndReplace runs Snowman without node 2, and stops node 1 for good while blocks are pending.
// It then calls stalled with node 0, starts node 2, and expects progress.
func stallAndReplace(t *testing.T, configure func(node int, c *host.Config), stalled func(ctx context.Context, r *host.Replica, height uint64)) {
	cluster := assure.Cluster{Protocol: snowman.Protocol(), Members: 3, Latency: 50 * time.Millisecond, Configure: func(node int, c *host.Config) {
		c.Members = unevenMembers()
		configure(node, c)
	}}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			if err := errors.Join(n.Stop(ctx, 2), n.Reach(ctx, 6, 0), n.Stop(ctx, 1), env.Sleep(ctx, 2*time.Second)); err != nil {
				return err
			}
			r, err1 := stm.Query(ctx, func(tx *stm.Tx) *host.Replica { return n.Replica(tx, 0) })
			height, err2 := stm.Query(ctx, r.Height)
			stalled(ctx, r, height)
			return errors.Join(err1, err2, n.Start(ctx, 2), n.Reach(ctx, height+5, 0, 2))
		})
	}).Err)
}

// pacedToyApp spreads its blocks over time, so that they commit to different states.
type pacedToyApp struct{ *toyApp }

func (a pacedToyApp) PrepareOn(ctx context.Context, pending [][]byte, room int) ([]byte, error) {
	payload, err := a.toyApp.PrepareOn(ctx, pending, room)
	return payload, errors.Join(err, env.Sleep(ctx, 300*time.Millisecond))
}

func TestMemberVotesOnPendingBlocksAfterACheckpoint(t *testing.T) {
	members, err := consensus.NewSet(unevenMembers()...)
	require.NoError(t, err)
	var apps [3]*toyApp
	var start *host.Checkpoint
	stallAndReplace(t, func(node int, c *host.Config) {
		apps[node] = &toyApp{name: c.Self, proofs: map[uint64][]byte{}}
		c.App, c.Start = pacedToyApp{apps[node]}, start
	}, func(ctx context.Context, r *host.Replica, height uint64) {
		start = &host.Checkpoint{Epochs: []host.Validators{{First: 1, Members: members}}, Snapshot: apps[0].at(int(height))}
		start.Decision, err = r.Decision(ctx, height)
	})
	require.NoError(t, err)
	require.NotContains(t, apps[2].proofs, start.Snapshot.Height)
}

func TestMemberAsksAgainForDigestsAfterASnapshot(t *testing.T) {
	var apps [3]streamedApp
	lists := 0
	stallAndReplace(t, func(node int, c *host.Config) {
		c.App, c.SnapshotEvery, c.Keep = &apps[node], 1, 1
		verify := c.Verify
		c.Verify = func(claims []consensus.Claim) []int { // the first list is lost
			if len(claims) == 1 && bytes.HasPrefix(claims[0].Content, []byte("synod/state digests/")) {
				if lists++; lists == 1 {
					return []int{0}
				}
			}
			return verify(claims)
		}
	}, func(context.Context, *host.Replica, uint64) {})
	require.Equal(t, 1, apps[2].restores)
	require.Greater(t, lists, 1)
}
