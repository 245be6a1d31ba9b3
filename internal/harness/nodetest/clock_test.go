package nodetest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
)

// The clock of validator 3 is four hours ahead for a while: from a start on, or after a jump while it runs.
func TestValidatorSignsAgainAfterAClockJump(t *testing.T) {
	for _, entry := range builtin.Catalog() {
		if !long.Runs(entry.Name, "praos") {
			continue
		}
		if !entry.Traits.Forks && (!long.On() || !entry.Traits.Rotates || entry.Traits.Merges) {
			continue
		}
		for _, atStart := range []bool{true, false} {
			t.Run(fmt.Sprint(entry.Name, " at start ", atStart), func(t *testing.T) {
				require.NoError(t, simulate(4, entry.Engine, func(c *cluster) { jumpClock(c, atStart) }))
			})
		}
	}
}

func jumpClock(c *cluster, atStart bool) {
	c.Start(c.All()...)
	c.Reach(2, c.All()...)
	if atStart {
		c.Crash(3)
	}
	c.At[3].StepClock(4 * time.Hour)
	if atStart {
		c.Start(3)
	}
	c.Sleep(40 * time.Second)
	require.LessOrEqual(c, c.Tip(3).Point.Slot, c.Genesis.SlotAt(env.Now(c.Ctx))+1)
	require.InDelta(c, -4*time.Hour, nodetest.Query(c, c.Node(3).ClockOffset), float64(time.Second))
	c.Crash(3)
	c.At[3].StepClock(-4 * time.Hour)
	c.Start(3)
	c.Timeout = 5 * time.Minute
	c.Await(3, "a block of its own", func(tx *stm.Tx, n *node.Node[int, byte]) bool { return n.Forged(tx) > 0 })
}

// Validator 1 starts with a clock four hours ahead, and reaches no peer, or only a full node.
func TestLoneValidatorDoesNotSignFarAhead(t *testing.T) {
	for _, entry := range builtin.Catalog() {
		if !long.Runs(entry.Name, "leaderschedule") {
			continue
		}
		if !entry.Traits.Forks || !long.On() && entry.Name != "leaderschedule" && entry.Name != "gasper" {
			continue
		}
		t.Run(entry.Name, func(t *testing.T) {
			require.NoError(t, simulate(2, entry.Engine, func(c *cluster) {
				c.Add().Dial, c.Timeout = []int{1}, 5*time.Minute
				c.Start(0, 1)
				c.Reach(2, 0, 1)
				c.Crash(0, 1)
				c.At[1].StepClock(4 * time.Hour)
				c.Start(1)
				c.Sleep(30 * time.Second)
				c.Start(2)
				c.Await(1, "a report", func(tx *stm.Tx, n *node.Node[int, byte]) bool {
					wrong, ok := n.Health().Get(tx, health.WrongClock)
					return ok && !wrong.Warning
				})
				c.Sleep(10 * time.Second)
				c.Crash(1)
				c.At[1].StepClock(-4 * time.Hour)
				c.Start(0, 1)
				c.Await(1, "a block of its own", func(tx *stm.Tx, n *node.Node[int, byte]) bool { return n.Forged(tx) > 0 })
			}))
		})
	}
}

// After a long outage, the clock of a full node is enough for a validator that reaches no other.
func TestAnyPeerConfirmsTheClock(t *testing.T) {
	require.NoError(t, simulate(2, nil, func(c *cluster) {
		c.Add()
		c.Sleep(time.Hour)
		c.Start(1)
		c.Sleep(20 * time.Second)
		require.Zero(c, c.Height(1))
		c.Start(2)
		c.Reach(2, 1, 2)
	}))
}
