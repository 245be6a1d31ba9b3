package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

func fixedWeight(w consensus.Weight) func(consensus.Weight) consensus.Weight {
	return func(consensus.Weight) consensus.Weight { return w }
}

// Member 0 votes three times. The gate and the pool must agree on when its third vote counts.
func TestThirdVoteNeedsTheBackingThatTheTraitsImply(t *testing.T) {
	for backing, traits := range map[int]host.Traits{1: {Quorum: fixedWeight(4)}, 2: {}} {
		third, counted := toyBlock{Height: 3}, false
		family := toyFamily(traits, rule.Upon("count", func(tx *rule.Tx, p *toy) bool {
			return tx.Given("new", p.count.Get(tx) == 0) && tx.Given("three votes", len(p.votes.By(tx, 0, 1)) == 3)
		}, func(tx *rule.Tx, p *toy) {
			p.count.Set(tx, 1)
			counted = true
		}))
		vote := func(author int, b toyBlock) wire.Fact { return toyVote(author, 1, func(f *wire.Fact) { f.Value = b }) }
		withToys(t, family, func(n *toyNet) {
			n.start(4)
			n.receive(4, "peer", vote(0, toyBlock{Height: 1}), vote(0, toyBlock{Height: 2}))
			for backers := 1; backers <= 2; backers++ {
				n.receive(4, "peer", vote(backers, third))
				n.receive(4, "peer", vote(0, third))
				n.Equal(backers >= backing, counted, "%d of %d", backers, backing)
			}
		})
	}
}

func TestWindowJumpsWithTheWitnessWeightWhateverTheQuorum(t *testing.T) {
	for witness, traits := range map[int]host.Traits{1: {Witness: fixedWeight(1)}, 2: {Quorum: fixedWeight(4)}, 3: {Witness: fixedWeight(3)}} {
		withToys(t, toyFamily(traits), func(n *toyNet) {
			n.start(4)
			for author := range 3 {
				n.receive(4, "peer", toyVote(author, 1000))
				n.Equal(author+1 >= witness, n.status(4).Stats.Admitted > 0, "%d of %d", author+1, witness)
			}
		})
	}
}

func TestUnprovableDecisionNeedsTheWitnessWeight(t *testing.T) {
	family := samplingToy()
	family.Traits.Witness = fixedWeight(3)
	withToys(t, family, func(n *toyNet) {
		n.noFacts, n.cut = toyApart(3), func(from, to int) bool { return to == 3 && from == 2 }
		n.start(0, 1, 2, 3)
		n.reach(10, 0)
		n.Zero(n.status(3).Height)
		n.cut = toyNever
		n.reach(5, 0, 3)
	})
}

func TestSnapshotNeedsTheWitnessWeight(t *testing.T) {
	family := jolteon.Protocol()
	family.Traits.Witness = fixedWeight(3)
	cluster := assure.Cluster{Protocol: family, Members: 4, Configure: func(_ int, c *host.Config) {
		c.App, c.SnapshotEvery, c.Keep = new(streamedApp), 2, 2
	}}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			require.NoError(t, errors.Join(n.Stop(ctx, 3), n.Reach(ctx, 9, 0, 1, 2), n.Stop(ctx, 0), n.Start(ctx, 3)))
			require.ErrorContains(t, n.Reach(ctx, 1, 3), "weight 3 to offer the same snapshot")
			return errors.Join(n.Start(ctx, 0), n.Reach(ctx, 10, 3))
		})
	}).Err)
}

func TestImpossibleWitnessIsRefused(t *testing.T) {
	for _, w := range []consensus.Weight{0, 5} {
		_, err := toyFamily(host.Traits{Witness: fixedWeight(w)}).New(host.Config{Members: toyMembers(4), App: new(toyApp), Verify: toyVerify, Store: store.NewMemory()})
		require.ErrorIs(t, err, host.ErrConfig)
		require.ErrorContains(t, err, fmt.Sprintf("Traits.Witness of toy is %d", w))
	}
}
