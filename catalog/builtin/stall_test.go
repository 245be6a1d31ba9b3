package builtin_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/sim"
)

// Without a quorum, no built-in protocol is taken to lack a rule or a trait.
func TestALostQuorumIsNotBlamedOnTheProtocol(t *testing.T) {
	for _, entry := range builtin.Catalog() {
		if entry.Protocol == nil {
			continue
		}
		if _, traits := entry.Protocol.Describe(); traits.Log || traits.Gadget { // a gadget needs a producer
			continue
		}
		err := sim.Run(1, func(ctx context.Context) error {
			return assure.Cluster{Protocol: entry.Protocol, Members: 2}.Run(ctx, func(ctx context.Context, n *assure.Network) error {
				return errors.Join(n.Stop(ctx, 1), n.Reach(ctx, 1000, 0))
			})
		}).Err
		require.ErrorIs(t, err, assure.ErrNoProgress, entry.Name)
		require.NotRegexp(t, `host\.|Traits\.`, err.Error(), entry.Name)
	}
}
