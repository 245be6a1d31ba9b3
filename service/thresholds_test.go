package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
)

// tolerating returns the settings of a protocol that needs k*f+1 members.
func tolerating(k consensus.Weight) *settings {
	return &settings{traits: host.Traits{
		Byzantine: true,
		Quorum:    func(n consensus.Weight) consensus.Weight { return n - (n-1)/k },
		Witness:   func(n consensus.Weight) consensus.Weight { return (n-1)/k + 1 },
	}}
}

func TestJoinerNeedsACorrectSeedAtAnyThreshold(t *testing.T) {
	for _, k := range []int{2, 3, 5} {
		s := &seeder{settings: tolerating(consensus.Weight(k))}
		for seeds := range 40 {
			want := min(max(seeds/k+1, 2), seeds) // the cluster has one more member
			require.Equal(t, want, s.seedWitnesses(seeds), "%df+1, %d seeds", k, seeds)
			require.Equal(t, max(want, 1), s.witnesses(seeds+s.seedPadding(seeds)), "offers, %df+1, %d seeds", k, seeds)
		}
	}
}

func TestReplyQuorumFitsProtocolsThatTolerateUpToAThird(t *testing.T) {
	for _, k := range []int{3, 5} {
		s := tolerating(consensus.Weight(k))
		for n := 1; n < 40; n++ {
			_, quorum := replyQuorum(n)
			require.NoError(t, s.checkReplyQuorum(n))
			require.True(t, s.quorumsIntersect(n), "%df+1, %d voters", k, n)
			require.LessOrEqual(t, quorum, n-(n-1)/k, "the correct voters suffice")
		}
	}
	s := tolerating(3)
	s.traits.Quorum = consensus.Majority
	require.False(t, s.quorumsIntersect(7))
}

func TestQuorumClientIsRefusedIfOverAThirdMayLie(t *testing.T) {
	p := tendermint.Protocol()
	p.Traits.Witness = consensus.Majority
	simulate(t, 1, p, func(w *world) {
		client, _ := w.quorumClient(WriteAccess, w.cluster())
		w.ErrorContains(second(client.Propose(w.ctx, increment{Name: "n"})), "tolerates 2 faulty voters of 4, and ClientConfig.Quorum at most 1")
		w.ErrorIs(second(countQuery.Ask(w.ctx, client, threshold{})), ErrInvalid)
	})
}
