package rule_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
)

// An attempt can end inside a guard, before anything has fired or the guard's reads are recorded.
func TestInterruptedGuardIsEvaluatedAgain(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	blocked := true
	m := open(t, rule.Table[*cells]{Name: "interrupted", New: newCells(1), Rules: []rule.Rule[*cells]{
		rule.Upon("once", func(tx *rule.Tx, c *cells) bool {
			cancel()
			tx.Outer().Check(!blocked)
			return tx.Given("not yet", c.v[0].Get(tx) == 0)
		}, func(tx *rule.Tx, c *cells) { c.v[0].Set(tx, 1) }),
	}}, rule.Wiring{})
	require.ErrorIs(t, m.Turn(ctx), context.Canceled)
	blocked = false
	settle(t, m, "nobody takes this")
	require.Equal(t, 1, m.State.v[0].Get(&rule.Tx{}))
}

// The domain and each guard read a cell of their own. With a pool, guards outlive a change of the domain.
func TestRuleWakesForEachCellThatItReads(t *testing.T) {
	const size = 0
	withPool := func(s *rule.Space) *cells {
		rule.NewPool[int, int](s, "pool", rule.Limits[int]{Authors: 1})
		return newCells(4)(s)
	}
	var fired []int
	m := open(t, rule.Table[*cells]{Name: "cells", New: withPool, Rules: []rule.Rule[*cells]{
		rule.On("set", func(*rule.Tx, *cells, set) bool { return true },
			func(tx *rule.Tx, c *cells, m set) { c.v[m.I].Set(tx, m.X) }),
		rule.For("clear", func(tx *rule.Tx, c *cells) []int { return []int{1, 2, 3}[:c.v[size].Get(tx)] },
			func(tx *rule.Tx, c *cells, i int) bool { return tx.Given("set", c.v[i].Get(tx) != 0) },
			func(tx *rule.Tx, c *cells, i int) { c.v[i].Set(tx, 0); fired = append(fired, i) }),
	}}, rule.Wiring{})
	for _, change := range []set{{3, 1}, {size, 2}, {1, 1}, {2, 1}, {size, 3}} {
		settle(t, m, change)
	}
	require.Equal(t, []int{1, 2, 3}, fired)
}
