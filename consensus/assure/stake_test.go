package assure

import (
	"cmp"
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/algorand"
	"github.com/synodkit/synod/consensus/bullshark"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/icc"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/modsmart"
	"github.com/synodkit/synod/consensus/mysticeti"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/consensus/snowman"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim"
)

func weightedProtocols() []host.Protocol {
	all := []host.Protocol{
		tendermint.Protocol(), jolteon.Protocol(), modsmart.Protocol(), modsmart.CrashProtocol(),
		smartbft.Protocol(), snowman.Protocol(), algorand.Protocol(), icc.Spec().Protocol,
		mysticeti.Protocol(), bullshark.Protocol(),
	}
	if long.On() {
		all = append(all, jolteon.BroadcastVotes.Protocol(), jolteon.LeaderVotes.Protocol())
	}
	return all
}

// forProtocols runs a test with each protocol, or in the quick form with the first.
func forProtocols(t *testing.T, test func(*testing.T, host.Protocol), protocols ...host.Protocol) {
	for _, p := range protocols[:long.Width(1, len(protocols))] {
		name, _ := p.Describe()
		t.Run(name, func(t *testing.T) { test(t, p) })
	}
}

func keepVersion0(_ int, c *host.Config) { c.Versions.Ceiling = new(uint32) }

func TestMovingStake(t *testing.T) {
	long.SkipUnlessWide(t)
	forProtocols(t, func(t *testing.T, p host.Protocol) {
		runs := Suite{Protocol: p}.movingStake()
		require.NotEmpty(t, runs)
		for name, run := range runs {
			for seed := range long.Seeds(1, 200) {
				require.NoError(t, run(seed).Err, "%s, seed %d", name, seed)
			}
		}
	}, weightedProtocols()...)
}

func TestStakeOraclesFindTheFaultsOfVersion0(t *testing.T) {
	long.SkipUnlessWide(t)
	runs := Suite{Protocol: smartbft.Protocol(), Configure: keepVersion0}.Networks()
	require.ErrorIs(t, runs["stake: inclusion"](0).Err, ErrNotIncluded)
	require.ErrorIs(t, runs["stake: shares"](0).Err, ErrUnfair)

	patient := func(_ int, c *host.Config) { c.Requests.Complain = time.Hour }
	require.ErrorContains(t, Suite{Protocol: modsmart.Protocol(), Configure: patient}.Networks()["stake: inclusion"](0).Err, "lacks transaction")

	inOrder := slices.Repeat([]int{0, 0, 0, 1, 1, 1, 2, 2, 2, 3, 3, 3}, shareBlocks/12)
	require.NoError(t, matchShares(inOrder, []consensus.Weight{1, 1, 1, 1}))
	require.ErrorIs(t, matchShares(inOrder, []consensus.Weight{1, 14, 30, 55}), ErrUnfair)
}

// slowBlocks counts the next blocks that take more than a timeout.
func (w *stakeWorld) slowBlocks(ctx context.Context, n *Network, blocks int) (slow int, err error) {
	for i := 0; i < blocks && err == nil; i++ {
		began := env.Now(ctx)
		err = n.Reach(ctx, uint64(len(w.makers)+1), 1)
		if env.Since(ctx, began) > timeout+timeout/8 {
			slow++
		}
	}
	return slow, err
}

func TestDeadValidatorIsRememberedAcrossEpochs(t *testing.T) {
	fewPolls := snowman.Defaults() // so that only a timeout makes a block slow
	fewPolls.Beta = fewPolls.ConcurrentPolls
	quickSnowman, err := fewPolls.Protocol()
	require.NoError(t, err)
	forProtocols(t, func(t *testing.T, p host.Protocol) {
		w, slow := &stakeWorld{online: []consensus.Weight{1, 2900, 2900, 2900}, offline: []consensus.Weight{1300}}, 0
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			return w.run(ctx, Suite{Protocol: p}, func(ctx context.Context, n *Network) (err error) {
				slow, err = w.slowBlocks(ctx, n, 50)
				return err
			})
		}).Err)
		require.LessOrEqual(t, slow, 2)
		require.NotContains(t, w.makers[warmUpBlocks:], 0, "its turns have gone to its light neighbour")
	}, jolteon.Protocol(), modsmart.Protocol(), smartbft.Protocol(), quickSnowman)
}

func TestValidatorRegainsItsTurnsAcrossEpochs(t *testing.T) {
	forProtocols(t, func(t *testing.T, p host.Protocol) {
		w := &stakeWorld{online: []consensus.Weight{1000, 1000, 1000, 1000}}
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			return w.run(ctx, Suite{Protocol: p}, func(ctx context.Context, n *Network) error {
				return cmp.Or(n.Stop(ctx, 0), n.Reach(ctx, 30, 1), n.Start(ctx), n.Reach(ctx, 90))
			})
		}).Err)
		require.Contains(t, w.makers[30:], 0)
	}, jolteon.Protocol(), smartbft.Protocol())
}
