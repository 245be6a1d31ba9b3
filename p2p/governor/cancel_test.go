package governor_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/governor"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

func TestRunDecidesNothingAfterCancellation(t *testing.T) {
	decisions := 0
	r := sim.Run(1, func(ctx context.Context) error {
		self, err := simnet.New(simnet.Config{}).Join(ctx, "self", simnet.NodeConfig{})
		if err != nil {
			return err
		}
		g, err := governor.New(ctx, governor.Config{
			Network: countedNetwork{self, &decisions}, Ledger: peers.NewLedger(peers.Config{}),
		})
		if err != nil {
			return err
		}
		ctx, cancel := env.WithCancel(ctx)
		cancel()
		return g.Run(ctx)
	})
	require.ErrorIs(t, r.Err, context.Canceled)
	require.Zero(t, decisions)
}

// countedNetwork counts the calls of Connected, with which every decision begins.
type countedNetwork struct {
	governor.Network
	calls *int
}

func (n countedNetwork) Connected(tx *stm.Tx) []p2p.PeerID {
	*n.calls++
	return n.Network.Connected(tx)
}
