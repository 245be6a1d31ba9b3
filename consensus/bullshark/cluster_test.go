package bullshark

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/dagtest"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/internal/long"
)

const votePool = 2

func withByzantine(t *testing.T, c assure.Cluster, byzantine []int, test func(context.Context, *dagtest.Adversary)) {
	c.Protocol = family()
	dagtest.WithAdversary(t, c, byzantine, []wire.Pool{dagtest.Pool[position, chain.Hash]("vote")}, test)
}

func onWire(v vote) wire.Fact {
	return wire.Fact{Pool: votePool, Author: int(v.Author), Slot: v.Slot, Value: v.Value}
}

func TestDelays(t *testing.T) {
	want := dagtest.Delays{BetweenProposals: []float64{3}, Decisions: [][]float64{{12, 12, 12, 9, 9, 9, 9, 6}}}
	require.Equal(t, want, dagtest.MeasureDelays(t, family()), "two rounds of batches, which end with the anchor's")
}

// Members 0 to 2 link to a certified header that reaches the others only after the junk. The quorum
// needs all five.
func TestColludingEquivocatorsCannotCrowdOutHeaders(t *testing.T) {
	withByzantine(t, assure.Cluster{Members: 7}, []int{5, 6}, func(ctx context.Context, b *dagtest.Adversary) {
		for to := range 3 {
			h := b.SendFirst(ctx, to, 5, 0)
			for _, by := range []rule.Peer{0, 1, 2, 5, 6} { // the author passes on the votes
				if int(by) != to {
					b.Send(ctx, to, onWire(voteFor(h, by)))
				}
			}
		}
		b.SendLinkedJunk(ctx)
		held := len(b.Held(ctx, 4, 5, 0))
		require.NoError(t, b.Reach(ctx, 1, 0, 1, 2, 3, 4))
		require.Equal(t, 2*8, held, "two headers for each round")
	})
}

func TestVotesOnAllHeadersOfALargeSetAreAdmitted(t *testing.T) {
	const members = 300
	large := assure.Cluster{Members: 2, Configure: func(_ int, c *host.Config) {
		for i := len(c.Members); i < members; i++ {
			c.Members = append(c.Members, consensus.Member{ID: assure.ID(i), Weight: 1})
		}
	}}
	withByzantine(t, large, []int{1}, func(ctx context.Context, b *dagtest.Adversary) {
		for author := range rule.Peer(members) {
			b.Send(ctx, 0, onWire(vote{Author: 1, Slot: position{1, author}}))
		}
		require.Equal(t, members, len(b.Held(ctx, 0, 1, votePool)))
	})
}

// After each decision, member 3 votes for three unknown headers of each member in 30 further rounds.
func TestVotesForUnknownHeadersAreForgotten(t *testing.T) {
	withByzantine(t, assure.Cluster{Members: 4}, []int{3}, func(ctx context.Context, b *dagtest.Adversary) {
		var held []int
		for height := range uint64(long.N(11, 200)) {
			require.NoError(t, b.Reach(ctx, height, 0))
			own := b.Held(ctx, 0, 0, 0)
			round := own[len(own)-1].Slot.(uint64)
			for i := range uint64(30 * 4 * 3) {
				b.Send(ctx, 0, onWire(vote{Author: 3, Slot: position{round + i/12, rule.Peer(i % 4)}, Value: chain.Hash{byte(height), byte(i % 3)}}))
			}
			held = append(held, len(b.Held(ctx, 0, 3, votePool)))
		}
		const window, undecided = 16, 6
		require.GreaterOrEqual(t, slices.Min(held), 2*4*window, "%v", held)
		require.LessOrEqual(t, slices.Max(held), 2*4*(window+undecided+int(shape().Depth)), "%v", held)
	})
}
