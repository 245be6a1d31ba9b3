package builtin_test

import (
	"cmp"
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

type application interface {
	consensus.App
	host.Speculator
	host.Merger
}

type slowApplication struct {
	application
	delay *time.Duration
}

func (a slowApplication) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	if err := env.Sleep(ctx, *a.delay); err != nil {
		return consensus.Outcome{}, err
	}
	return a.application.Apply(ctx, d)
}

func TestLaggingReplicaKeepsBoundedFactsAndVotesAgain(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, e := range builtin.Catalog() {
		if e.Protocol == nil || e.Traits.Log || e.Traits.Ticks || e.Traits.Gadget || e.Name != "jolteon" && !long.On() {
			continue
		}
		t.Run(e.Name, func(t *testing.T) {
			members := 4
			for e.Traits.Quorum(consensus.Weight(members)) == consensus.Weight(members) {
				members++
			}
			delay := time.Minute
			cluster := assure.Cluster{Protocol: e.Protocol, Members: members, Configure: func(node int, c *host.Config) {
				if node == 0 {
					c.App = slowApplication{c.App.(application), &delay}
				}
			}}
			require.NoError(t, sim.Run(1, func(ctx context.Context) error {
				return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) error { return lagAndRecover(ctx, n, &delay) })
			}).Err)
		})
	}
}

func lagAndRecover(ctx context.Context, n *assure.Network, delay *time.Duration) error {
	var height uint64
	reach := func(goal uint64, node int) (err error) {
		for ; height < goal && err == nil; height++ {
			err = n.Reach(ctx, height+1, node)
		}
		return err
	}
	var held [2]int
	for i := range held {
		if err := reach(height+120, 1); err != nil {
			return err
		}
		held[i], _ = stm.Query(ctx, func(tx *stm.Tx) int { return len(n.Replica(tx, 0).Current(tx)) })
	}
	if held[1] > held[0]+held[0]/2+50 {
		return fmt.Errorf("the slow replica holds %d facts at height 120, and %d at 240", held[0], held[1])
	}
	*delay = 0
	// Without node 1, every decision needs the replica that has lagged.
	return cmp.Or(n.Stop(ctx, 1), reach(height+10, 0))
}
