package nodetest_test

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/consensus/grandpa"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/stm"
)

// coup is a ledger whose one transaction forces a change to validator 0 alone. Its state is the height of
// that block, or 0. The root, which is a body's first byte, says only whether there is such a block.
type coup struct{ voters ledger.Epoch }

func (coup) Parse(raw []byte) (byte, error) { return raw[0], nil }

func (coup) Check(at int, _ byte) (int, error) {
	if at != 0 {
		return at, errors.New("the voters have changed already")
	}
	return -1, nil
}

func (coup) Body(at int, _ chain.Slot, xs []byte) []byte {
	return append([]byte{byte(min(at+len(xs), 1))}, xs...)
}

func (coup) Apply(at int, b chain.Block) (int, error) {
	if len(b.Body) > 1 {
		at = int(b.Header.BlockNo())
	}
	return at, nil
}

func (coup) Transactions(b chain.Block) ([][]byte, error) {
	return slices.Collect(slices.Chunk(b.Body[1:], 1)), nil
}

func (coup) BlockRoot(b chain.Block) (chain.Hash, bool)   { return chain.Hash{b.Body[0]}, true }
func (coup) StateRoot(at int) chain.Hash                  { return chain.Hash{byte(min(at, 1))} }
func (coup) ForcedChange(at int) (_, delay chain.BlockNo) { return chain.BlockNo(at), 2 }

func (l coup) EpochAt(at int, _ chain.Slot) (ledger.Epoch, bool) {
	if at > 0 {
		l.voters.Validators = l.voters.Validators[:1]
	}
	return l.voters, at > 0
}

// missForcedChange cuts validator 1 off until both it and validator 0 are more than K blocks further.
func missForcedChange(c *cluster, retain int) {
	const k = 8
	c.Timeout = 5 * time.Minute
	c.Tune = func(_ int, cfg *config, _ *catalog.EngineConfig) {
		cfg.Ledger, cfg.K, cfg.Retain, cfg.SnapshotEvery = coup{ledger.GenesisEpoch(c.Genesis)}, k, retain, 4
		cfg.Encode = func(at int) iter.Seq[[]byte] { return slices.Values([][]byte{{byte(at)}}) }
		cfg.Decode = func(r io.Reader, _ chain.Block) (int, error) {
			raw, err := io.ReadAll(r)
			return int(append(raw, 0)[0]), err
		}
	}
	// Chains of one length rank alike, so that validator 1 keeps its own in every run.
	c.BeforeStart = func(_ int, cfg *config) {
		cfg.Engine.Forks.Compare = func(a, b *chain.Header) int { return int(a.BlockNo()) - int(b.BlockNo()) }
	}
	c.Start(0, 1)
	c.Await(1, "finality", func(tx *stm.Tx, n *node.Node[int, byte]) bool { return n.Finalized(tx).BlockNo >= 2 })
	c.Part(1)
	c.Include(0, []byte{1})
	c.Reach(nodetest.Query(c, c.Node(1).Finalized).BlockNo+k, 1)
	c.Reach(5*k, 0)
	c.Heal()
}

func awaitCondition(c *cluster, i int, kind health.Kind) (found health.Condition) {
	c.Await(i, "condition "+string(kind), func(tx *stm.Tx, n *node.Node[int, byte]) bool {
		found = append(n.Health().Conditions(tx), health.Condition{})[0]
		return found.Kind == kind
	})
	return found
}

func everyGadget(t *testing.T, script func(c *cluster)) {
	for _, entry := range builtin.Catalog() {
		if entry.Traits.Gadget && (long.On() || entry.Name == "grandpa-leaderschedule") {
			t.Run(entry.Name, func(t *testing.T) { require.NoError(t, simulate(2, entry.Engine, script)) })
		}
	}
}

func TestRollbackRepairsAMissedForcedChange(t *testing.T) {
	everyGadget(t, func(c *cluster) {
		missForcedChange(c, 0)
		final := nodetest.Query(c, c.Node(1).Finalized).BlockNo
		require.Contains(c, awaitCondition(c, 1, health.Forked).Remedy, fmt.Sprint("rollback --height ", final))
		awaitCondition(c, 0, "")

		c.Stop(1)
		cfg, err := c.Config(c.Ctx, 1)
		c.Must(err)
		_, err = node.Rollback(c.Ctx, cfg, final)
		c.Must(errors.Join(err, c.At[1].PowerLoss(c.Ctx)))
		c.Start(1)
		c.Agree(c.Height(0)+1, 0, 1)
		awaitCondition(c, 1, "")
	})
}

func TestRestoreRepairsAMissedForcedChangeAfterPruning(t *testing.T) {
	everyGadget(t, func(c *cluster) {
		missForcedChange(c, 8)
		found := awaitCondition(c, 1, health.Pruned)
		require.Contains(c, found.Cause, "forced change")
		require.Contains(c, found.Remedy, "restore")

		c.Stop(1)
		stopped := env.Now(c.Ctx)
		c.Sleep(40 * time.Second)
		c.Must(c.Rejoin(1, c.Checkpoint(0), recovery.Config{Genesis: c.Genesis, Key: c.At[1].Key, Protocol: grandpa.Protocol(), Stopped: stopped}))
		c.Start(1)
		c.Agree(c.Height(0)+1, 0, 1)
		awaitCondition(c, 1, "")
	})
}
