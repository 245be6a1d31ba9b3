package builtin_test

import (
	"context"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/stm"
)

// The host and package abci tell by these traits that proposers compete by lot.
func TestOnlyAlgorandHasTheTraitsOfALottery(t *testing.T) {
	for _, e := range builtin.Catalog() {
		require.Equal(t, e.Name == "algorand", e.Traits.Keyed && !e.Traits.Speculates, e.Name)
	}
}

// slowWords takes a minute for each block after the second.
type slowWords struct {
	words
	ctx context.Context
}

func (l slowWords) Apply(state string, b chain.Block) (string, error) {
	if b.Header.Tip().BlockNo <= 2 {
		return state, nil
	}
	return state, env.Sleep(l.ctx, time.Minute)
}

// A short TimeoutMax makes rounds fail, and the stall then says what round the blocks call for.
func TestRepetitionsOfASlowBlockAddUpExceptInALottery(t *testing.T) {
	for name, addsUp := range map[string]bool{"algorand": false, "tendermint": true} {
		e, err := builtin.Catalog().Lookup(name)
		require.NoError(t, err)
		setup := nodetest.Setup{Validators: 4, Engine: e.Engine}
		var longest time.Duration
		require.NoError(t, nodetest.Simulate(1, setup, nodetest.Fixed(node.Config[string, string]{K: 100}), func(c *wordCluster) {
			c.Tune = func(_ int, cfg *node.Config[string, string], engine *catalog.EngineConfig) {
				cfg.Ledger = slowWords{ctx: c.Ctx}
				engine.TimeoutMax = 10 * time.Second
			}
			c.Start(c.All()...)
			for range 12 {
				c.Sleep(30 * time.Second)
				longest = max(longest, roundCalledFor(c))
			}
		}))
		require.Greater(t, longest, 3*time.Minute, name)
		assert.Equal(t, addsUp, longest > 4*time.Minute, "%s calls for %v", name, longest)
	}
}

var calledFor = regexp.MustCompile(`blocks call for (\S+):`)

// roundCalledFor returns the length of a round that the first node's stall names, or 0.
func roundCalledFor(c *wordCluster) time.Duration {
	stall := nodetest.Query(c, func(tx *stm.Tx) error { return c.Running(tx, 0).Health().Ready(tx) })
	if stall == nil {
		return 0
	}
	match := calledFor.FindStringSubmatch(stall.Error())
	if match == nil {
		return 0
	}
	d, err := time.ParseDuration(match[1])
	c.Must(err)
	return d
}
