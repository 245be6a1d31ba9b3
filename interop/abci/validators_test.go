package abci

import (
	"fmt"
	"testing"

	"github.com/cometbft/cometbft/types"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
)

func TestPowerReachesCometBFTsLimit(t *testing.T) {
	onEveryProtocol(t, func(t *testing.T, p host.Protocol) {
		c := newCluster(t, p, 2)
		n := c.start(0, &journal{})
		c.start(1, &journal{})
		n.include("power 1 1")
		last := n.include(fmt.Sprint("power 0 ", types.MaxTotalVotingPower-1)) + 3
		n.follow(1, last)
		require.Equal(t, types.MaxTotalVotingPower, n.lightBlock(last).ValidatorSet.TotalVotingPower())

		c.base.StateSync = true
		c.start(2, &journal{}).reach(last + 6)
		n.submit("power 1 2")
		require.ErrorContains(t, n.failure(), "overflows")
	})
}
