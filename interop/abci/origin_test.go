package abci

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p"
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

// failingNetwork opens no stream.
type failingNetwork struct {
	host.Network
	fail func() error
}

func (n failingNetwork) Open(context.Context, p2p.PeerID, string) (p2p.Stream, error) {
	return nil, n.fail()
}

// A peer of the lost history resets its streams too, as when it stops or has too many.
func TestRestoredNodeAdmitsNoPeerThatShowsNoOrigin(t *testing.T) {
	for _, failure := range []error{&p2p.ResetError{Code: p2p.CodeShutdown, Remote: true}, p2p.ErrProtocol} {
		ctx, cancel := context.WithCancel(t.Context())
		o := &origins{restored: true}
		var admitted []bool // before each check
		o.config = &Config{Network: failingNetwork{fail: func() error {
			now, err := stm.Query(ctx, func(tx *stm.Tx) bool { return o.admits(tx, "peer") })
			require.NoError(t, err)
			if admitted = append(admitted, now); len(admitted) == 2 {
				cancel()
			}
			return failure
		}}}
		require.ErrorIs(t, o.watch(ctx, "peer"), context.Canceled)
		cancel()
		require.Equal(t, []bool{false, false}, admitted, "after %v", failure)
	}
}

// Such a node refuses the chain's first blocks, which are of an earlier era.
func TestNewNodeThatBeginsAnEraIsToldSo(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 1)
	first := c.start(0, &journal{})
	first.reach(2)
	first.stop()
	c.base.Era = 1
	c.startOn(0, first.config.App, first.config.Store)
	require.Contains(t, c.start(1, &journal{}).awaitKind(health.WrongEra).Cause, "the checkpoint of block 0")

	c = newCluster(t, tendermint.Protocol(), 2) // all nodes may go back to the genesis
	c.base.Era = 1
	c.start(0, &journal{})
	c.start(1, &journal{}).reach(2)
}

func TestStartWithAnotherGenesisBeginsNoEra(t *testing.T) {
	c := newCluster(t, tendermint.Protocol(), 1)
	n := c.start(0, &journal{})
	n.reach(1)
	n.stop()
	c.base.Era = 1
	c.editGenesis(`"chain_id":"test"`, `"chain_id":"other"`)
	require.ErrorIs(t, c.startOn(0, n.config.App, n.config.Store).failure(), ErrConfig)
	era, err := host.StoredEra(n.config.Store)
	require.NoError(t, err)
	require.Zero(t, era, "the next start would store no origin")
}
