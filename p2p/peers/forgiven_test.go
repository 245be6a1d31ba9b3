package peers_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func TestSlownessIsForgivenOnceAfterTheCreditHasDecayed(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		l := peers.NewLedger(peers.Config{})
		l.Credit(ctx, "peer", peers.CreditMax)
		for _, want := range []bool{false, true} {
			require.NoError(t, env.Sleep(ctx, time.Minute))
			l.Report(ctx, &p2p.Violation{Peer: "peer", Kind: p2p.Timeout})
			refused, err := stm.Query(ctx, func(tx *stm.Tx) bool { return l.Refused(tx, "peer") })
			require.NoError(t, err)
			require.Equal(t, want, refused)
		}
		return nil
	}).Err)
}
