package attach_test

import (
	"bytes"
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// The call of Attach, and what it has stored, outlast a state sync of the running node.
func TestAnAttachmentOutlastsAStateSync(t *testing.T) {
	key := []byte("app/x")
	calls := 0
	var seen chain.BlockNo
	attach := func(_ context.Context, s *registry.Scope, n *coinNode, _ p2p.Network) ([]mesh.Session, error) {
		calls++
		s.Go("watch", func(ctx context.Context) (err error) {
			for err == nil {
				seen, err = stm.Query(ctx, func(tx *stm.Tx) chain.BlockNo {
					tx.Check(n.Tip(tx).BlockNo > seen)
					return n.Tip(tx).BlockNo
				})
			}
			return err
		})
		return nil, nil
	}
	builds := []attachFunc{fullNode: attach}
	simulate(t, func(i int) attachFunc { return builds[i] }, func(c *cluster) {
		c.BeforeStart = func(_ int, cfg *config) { cfg.Retain = 12 }
		startAll(c)
		b := new(store.Batch)
		b.Put(key, []byte("value"))
		_, err := c.At[fullNode].Store.Apply(c.Ctx, b, store.Durable)
		c.Must(err)
		c.Part(fullNode)
		c.Timeout = 5 * time.Minute
		c.Reach(100, 0)
		c.Heal()
		c.Reach(c.Height(0)+5, fullNode)
		require.Greater(c, nodetest.Query(c, c.Node(fullNode).Chain().Base).BlockNo, chain.BlockNo(50))
		require.Greater(c, seen, chain.BlockNo(100))
		require.Equal(c, 1, calls)

		restored := store.NewMemory()
		_, err = store.Restore(c.Ctx, restored, bytes.NewReader(c.Checkpoint(fullNode)))
		c.Must(err)
		value, err := restored.Get(key)
		c.Must(err)
		require.Equal(c, "value", string(value), "a checkpoint holds the program's keys")
	})
}
