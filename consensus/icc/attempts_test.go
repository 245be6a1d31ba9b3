package icc

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/internal/threshold"
)

// The notary signs only a block of the second attempt. Then one of the first turns out to be notarized.
func TestNotaryOfALaterAttemptDoesNotFinalize(t *testing.T) {
	n := &notary{protocol: newProtocol(threshold.Insecure()), members: 4, bodies: map[chain.Hash][]byte{}}
	c := ruletest.Config(n.epoch(0))
	c.Versions.Floor, c.App = 1, withoutPayloads{c.App, c.App.(host.Speculator)}
	require.NoError(t, ruletest.RunSolo(n.family(), c, func(s *ruletest.Solo) {
		n.Solo = s
		first, again := n.child(block{}, 0, "invalid"), n.child(block{}, 0, "mended")
		again.Maker, again.Rank = again.Maker+4, 4
		n.Receive("peer", ruletest.Fact(proposalPool, 1, proposalSlot(1, 1), again))
		n.propose(first, n.child(block{}, 1, "invalid"))
		for _, quorum := range []bool{false, true} {
			n.Wait(6 * time.Second)
			n.Offer(n.bodies[again.Body])
			require.Equal(t, quorum, n.notarizes(again))
			n.propose(n.child(block{}, 2, "invalid"))
		}
		n.notarize(first)
		require.EqualValues(t, 2, n.Status().Round)
		require.False(t, n.finalizes(first))
		require.Empty(t, n.Blamed)
	}))
}

type withoutPayloads struct {
	consensus.App
	host.Speculator
}

func (withoutPayloads) PrepareOn(context.Context, [][]byte, int) ([]byte, error) {
	return nil, &host.Later{Wait: time.Hour}
}
