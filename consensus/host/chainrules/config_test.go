package chainrules_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/sim"
)

func TestImpossibleWeightsAreRefused(t *testing.T) {
	var c chainrules.Config
	for field, quorum := range map[string]*chainrules.Quorum{"Notarize": &c.Notarize, "Finalize": &c.Finalize, "Nullify": &c.Nullify} {
		for _, weight := range []consensus.Weight{0, 7} {
			c = config()
			quorum.Weight = func(consensus.Weight) consensus.Weight { return weight }
			p, want := c.Protocol(rules()...), fmt.Sprintf("Config.%s.Weight is %d, it must be from 1 to the total weight, 6", field, weight)
			report := sim.Run(1, func(ctx context.Context) error {
				return assure.Cluster{Protocol: p, Members: 6}.Run(ctx, func(ctx context.Context, n *assure.Network) error { return n.Reach(ctx, 1, 0) })
			})
			require.ErrorContains(t, report.Err, want)
			if field == "Finalize" {
				epoch, err := assure.Epoch(p, 6, 0)
				require.NoError(t, err)
				require.ErrorContains(t, p.VerifyDecision(epoch, host.Decide{}, host.Certificate{}), want)
			}
		}
	}
}
