package node_test

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	merkle "github.com/synodkit/synod/state"
	"github.com/synodkit/synod/store"
)

// stepLedger adds a step to its state for each block. Its blocks commit to no root, so nothing notices
// a wrong step.
type stepLedger func(height chain.BlockNo) (step byte, err error)

type stepCluster = nodetest.Cluster[merkle.Tree, struct{}]

func (stepLedger) Parse([]byte) (struct{}, error)                       { return struct{}{}, io.EOF }
func (stepLedger) Check(s merkle.Tree, _ struct{}) (merkle.Tree, error) { return s, nil }
func (stepLedger) Body(merkle.Tree, chain.Slot, []struct{}) []byte      { return []byte{0} }
func (stepLedger) Transactions(chain.Block) ([][]byte, error)           { return nil, nil }

func (l stepLedger) Apply(s merkle.Tree, b chain.Block) (merkle.Tree, error) {
	step, refusal := l(b.Header.BlockNo())
	steps, err := s.Get([]byte("steps"))
	if err = cmp.Or(refusal, err); err != nil {
		return s, err
	}
	return s.Update(merkle.Entry{Key: []byte("steps"), Value: append(steps, step)})
}

func (l stepLedger) open(ctx context.Context, _ chain.Genesis, st store.Store) (cfg node.Config[merkle.Tree, struct{}], _ error) {
	db, err := merkle.Open(ctx, st, merkle.Config{})
	cfg.Ledger, cfg.Initial, cfg.K, cfg.SnapshotEvery = l, db.Empty(), 8, 4
	cfg.States = merkle.States[merkle.Tree]{
		DB: db, ToTree: func(t merkle.Tree) merkle.Tree { return t }, FromTree: func(t merkle.Tree) (merkle.Tree, error) { return t, nil },
	}
	return cfg, err
}

// stepsBetween takes step 1 for a range of blocks. For the others it takes step 9, or fails with outside.
func stepsBetween(first, last chain.BlockNo, outside error) stepLedger {
	return func(height chain.BlockNo) (byte, error) {
		if height < first || height > last {
			return 9, outside
		}
		return 1, nil
	}
}

func simulateSteps(t *testing.T, protocol string, validators int, l stepLedger, script func(*stepCluster)) {
	t.Helper()
	e, err := builtin.Catalog().Lookup(protocol)
	require.NoError(t, err)
	require.NoError(t, nodetest.Simulate(1, nodetest.Setup{Validators: validators, Engine: e.Engine}, l.open, script), protocol)
}

func TestApplyCanHaltTheNode(t *testing.T) {
	for protocol, oldestKnown := range map[string]chain.BlockNo{"tendermint": 7, "raft": 7, "mysticeti": 7, "leaderschedule": 1} {
		if !long.Runs(protocol, "tendermint", "leaderschedule") {
			continue
		}
		simulateSteps(t, protocol, 4, stepsBetween(1, 6, ledger.ErrHalt), func(c *stepCluster) {
			c.Start(c.All()...)
			c.Sleep(30 * time.Second)
			c.Agree(6, c.All()...)
			require.EqualValues(c, 6, c.Height(0))
			c.Stop(c.All()...)
			c.Open = stepsBetween(oldestKnown, 99, io.EOF).open
			c.Start(c.All()...)
			c.Agree(9, c.All()...)
		})
	}
}

func TestRollbackRepairsASavedState(t *testing.T) {
	simulateSteps(t, "tendermint", 1, stepsBetween(1, 9, nil), func(c *stepCluster) {
		c.Start(0)
		c.Reach(14, 0)
		c.Stop(0)
		c.Open = stepsBetween(1, 99, nil).open
		cfg, err := c.Config(c.Ctx, 0)
		c.Must(err)
		tip, err := node.Rollback(c.Ctx, cfg, 9)
		c.Must(err)
		require.EqualValues(c, 14, tip.BlockNo, "final blocks stay")
		c.Crash(0)
		c.Start(0)
		c.Reach(30, 0)
		steps, err := nodetest.Query(c, c.Node(0).Selection).State.Get([]byte("steps"))
		c.Must(err)
		require.Equal(c, bytes.Repeat([]byte{1}, 30), steps)
	})
}

func TestRejectedDataIsNotCalledCorrupt(t *testing.T) {
	type config = node.Config[merkle.Tree, struct{}]
	blocks := func(_ int, cfg *config) { cfg.Ledger = stepsBetween(0, 0, io.EOF) }
	states := func(_ int, cfg *config) {
		s := cfg.States.(merkle.States[merkle.Tree])
		s.FromTree = func(t merkle.Tree) (merkle.Tree, error) { return t, io.EOF }
		cfg.States = s
	}
	for retain, releases := range map[int][]func(int, *config){0: {blocks}, 8: {blocks, states}} {
		simulateSteps(t, "tendermint", 1, stepsBetween(1, 99, nil), func(c *stepCluster) {
			c.BeforeStart = func(_ int, cfg *config) { cfg.Retain = retain }
			c.Start(0)
			c.Reach(30, 0)
			for _, c.BeforeStart = range releases {
				c.Crash(0)
				c.Start(0)
				err := c.Ended(0)
				require.ErrorIs(c, err, chainsel.ErrRejected)
				require.ErrorIs(c, err, io.EOF)
				require.NotContains(c, err.Error(), "corrupt")
			}
		})
	}
}
