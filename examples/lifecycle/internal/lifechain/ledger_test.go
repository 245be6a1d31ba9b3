//go:build wide

package lifechain

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim/lifecycle"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

type (
	config = node.Config[kvledger.State, kvledger.Tx]
	ledger = lifecycle.Chain[kvledger.State, kvledger.Tx]
)

func campaign(t *testing.T, c ledger, format string, args ...any) (string, error) {
	var out strings.Builder
	err := lifecycle.Run(t.Context(), strings.Fields(fmt.Sprintf(format, args...)), &out, c)
	return out.String(), err
}

func TestEveryProtocolLives(t *testing.T) {
	for _, e := range builtin.Catalog() {
		if !long.Slow.Runs(e.Name, "raft", "jolteon") {
			continue
		}
		if !long.On() && !slices.Contains([]string{"leaderschedule", "raft", "jolteon", "gasper", "mysticeti"}, e.Name) {
			continue // one protocol of each shape is enough without -long
		}
		t.Run(e.Name, func(t *testing.T) {
			for seed := range long.Seeds(1, 10) {
				out, err := campaign(t, Chain(), "--subject chain/%s --seed %d --episodes %d", e.Name, seed, long.N(1, 4))
				require.NoError(t, err, out)
			}
		})
	}
}

func TestPeersAndLiars(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	for args, want := range map[string]string{
		"peers/tendermint --seed 1 --episodes 2": "a peer that serves",
		"peers/tendermint --seed 2 --episodes 2": "a peer that serves",
		"liar/jolteon --seed 3 --episodes 1":     "pads facts",
	} {
		out, err := campaign(t, Chain(), "--subject %s", args)
		require.NoError(t, err, out)
		require.Contains(t, out, want)
		again, _ := campaign(t, Chain(), "--subject %s", args)
		require.Equal(t, out, again)
	}
}

func TestPeersAndLiarsAreOptIn(t *testing.T) {
	c := Chain()
	c.MisbehavingPeers = false
	c.LyingMember = false
	out, err := campaign(t, c, "--list")
	require.NoError(t, err)
	require.Len(t, strings.Fields(out), len(builtin.Catalog()))
}

func TestRunsRepeat(t *testing.T) {
	const args = "--subject chain/smartbft --seed 2 --episodes 2"
	first, err := campaign(t, Chain(), args)
	require.NoError(t, err, first)
	second, _ := campaign(t, Chain(), args)
	require.Equal(t, first, second)
}

// altered returns the first release, with a change to each node's configuration.
func altered(change func(n spec.Node, cfg *config)) ledger {
	c := Chain()
	c.Releases, c.Faulty = c.Releases[:1], nil
	open := c.Releases[0].Open
	c.Releases[0].Open = func(ctx context.Context, n spec.Node) (config, error) {
		cfg, err := open(ctx, n)
		change(n, &cfg)
		return cfg, err
	}
	return c
}

func TestOraclesObject(t *testing.T) {
	censoring := altered(func(_ spec.Node, cfg *config) {
		cfg.Select = func(node.Proposal[kvledger.State, kvledger.Tx]) [][]byte { return nil }
	})
	forgetful := altered(func(_ spec.Node, cfg *config) { cfg.NoIndex = true })
	diverging := altered(func(spec.Node, *config) {})
	open := diverging.Releases[0].Open
	diverging.Releases[0].Open = func(ctx context.Context, n spec.Node) (config, error) {
		if n.Name == "node1" {
			return faulty(0, 1).Open(ctx, n)
		}
		return open(ctx, n)
	}
	failing := altered(func(spec.Node, *config) {})
	failing.Releases[0].Receipt = func(chain.Block, chain.Hash) (spec.Receipt, error) { return spec.Receipt{Failure: "panicked"}, nil }
	fickle := altered(func(spec.Node, *config) {})
	var descriptions atomic.Int64
	fickle.Releases[0].Wallet.Describe = func([]byte) (spec.Description, error) {
		return spec.Description{Action: fmt.Sprint(descriptions.Add(1))}, nil
	}
	for want, c := range map[string]ledger{
		"the history shows the blocks":  fickle,
		"transactions succeed":          failing,
		"inclusion":                     censoring,
		"final transactions stay known": forgetful,
		"equal states":                  diverging,
	} {
		out, err := campaign(t, c, "--subject chain/smartbft --seeds 10 --stop --parallel 1 --shrink 0")
		require.Error(t, err, want)
		require.Contains(t, out, want+": ")
	}
}

func TestIncompleteDescriptions(t *testing.T) {
	unscheduled, idle := Chain(), Chain()
	unscheduled.Upgrade, idle.Next, idle.Releases[0].Wallet.Load = nil, nil, nil
	for want, c := range map[string]ledger{"no Releases": {}, "no Upgrade": unscheduled, "no Next": idle} {
		_, err := campaign(t, c, "")
		require.ErrorContains(t, err, want)
	}
}
