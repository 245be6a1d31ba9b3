package abci

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/store"
)

// Each file has a genesis and the store of a b2de3a6 node that ran a journal, whose app hash covers
// every byte of every FinalizeBlock request. Validator 1 was added with power 1, and never ran.
func TestReleasedStoreReplaysAndSwitches(t *testing.T) {
	onBothShapes(t, func(t *testing.T, p host.Protocol) {
		name, _ := p.Describe()
		raw, err := os.ReadFile("testdata/b2de3a6-" + name + ".cbor")
		require.NoError(t, err)
		var released struct {
			Genesis []byte
			Records [][2][]byte
		}
		require.NoError(t, chain.Unmarshal(raw, &released))
		c, st := newCluster(t, p, 1), store.NewMemory()
		w := blockstore.Store{st}.Writer()
		for _, record := range released.Records {
			w.Put(t.Context(), record[0], record[1])
		}
		require.NoError(t, w.Flush(t.Context(), store.Durable))
		c.base.Genesis, c.base.Requires = released.Genesis, []string{"commit_votes"}
		c.base.Versions.Ceiling = new(uint32)
		require.ErrorIs(t, c.startOn(0, serveApp(t, &journal{}), st).failure(), ErrUnsupported)

		c.base.Requires = nil
		for step, want := range [][]int{{0, 1}, {0}} {
			if step > 0 {
				c.base.Requires, c.base.Versions.Ceiling = []string{"commit_votes"}, nil
			}
			log := new(signersLog)
			n := c.startOn(0, serveApp(t, &journal{onFinalize: log.record}), st)
			n.reach(5)
			n.reach(n.height() + 3)
			n.stop()
			require.Equal(t, [][]int{{0, 1}, want}, [][]int{log.of(4), log.of(n.height() - 1)})
		}
	})
}
