package abci

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
)

func TestLateNodeStaysApartUntilItGoesBackToo(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 2)
	first, late := c.start(0, &journal{}), c.start(1, &journal{})
	first.reach(2)
	backup := copyOf(t, first.config.Store)
	lost := first.height() + 3
	late.reach(lost)
	first.stop()

	c.base.Era = 1
	first = c.startOn(0, serveApp(t, &journal{}), copyOf(t, backup))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	awaitWarning := func(n *testNode, want bool) string {
		cause, err := stm.Query(ctx, func(tx *stm.Tx) string {
			found, holds := n.monitor.health.Get(tx, health.WrongEra)
			tx.Check(holds == want)
			return found.Cause
		})
		require.NoError(t, err)
		return cause
	}
	require.Contains(t, awaitWarning(first, true), "in era 1, and a peer is of era 0")
	require.Contains(t, awaitWarning(late, true), "in era 0, and a peer is of era 1")
	status, err := stm.Query(ctx, first.replica.Load(ctx).Status)
	require.NoError(t, err)
	require.Zero(t, status.Stats.Refused, "no lost decision has reached it")

	late.stop()
	c.startOn(1, serveApp(t, &journal{}), copyOf(t, backup)).reach(lost)
	awaitWarning(first, false)
	c.base.Era = 0
	follower := c.start(2, &journal{})
	follower.reach(lost)
	shown, err := stm.Query(ctx, follower.monitor.figures)
	require.NoError(t, err)
	require.EqualValues(t, 1, shown.Era)
}
