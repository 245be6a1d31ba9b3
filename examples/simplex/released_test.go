package simplex_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"example.com/simplex"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// The file has the keys and values of member 0 at height 2, as release b2de3a6 stored them.
func TestReleasedStoreAndCertificate(t *testing.T) {
	text, err := os.ReadFile("testdata/b2de3a6.store")
	require.NoError(t, err)
	var batch store.Batch
	for line := range strings.Lines(string(text)) {
		var key, value []byte
		_, err := fmt.Sscanf(line, "%x %x", &key, &value)
		require.NoError(t, err)
		batch.Put(key, value)
	}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		released := store.NewMemory()
		_, err := released.Apply(ctx, &batch, store.Durable)
		require.NoError(t, err)
		var config host.Config
		cluster := assure.Cluster{Protocol: simplex.Protocol(), Members: 4, Configure: func(node int, c *host.Config) {
			if node == 0 {
				c.Store, config = released, *c
			}
		}}
		return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			require.NoError(t, errors.Join(n.Stop(ctx, 1, 2, 3), n.Reach(ctx, 1, 0), env.Sleep(ctx, time.Second)))
			replica, err := stm.Query(ctx, func(tx *stm.Tx) *host.Replica { return n.Replica(tx, 0) })
			require.NoError(t, err)
			decision, err := replica.Decision(ctx, 1)
			require.NoError(t, err)
			members, err := consensus.NewSet(config.Members...)
			require.NoError(t, err)
			verifier, err := host.NewVerifier(simplex.Protocol(), config.Cluster, config.Verify)
			require.NoError(t, err)
			_, err = verifier.Decision(host.Validators{First: 1, Members: members}, decision)
			return err
		})
	}).Err)
}
