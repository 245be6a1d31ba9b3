//go:build wide

package lifechain

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/long"
)

const upgradingRun = "--subject stake/smartbft --seed 0 --episodes 1"

func TestVotedUpgrade(t *testing.T) {
	out, err := campaign(t, Stake(), upgradingRun)
	require.NoError(t, err, out)
	require.Contains(t, out, "release 1 is in force")
}

func TestVotesOfOthersDecideNothing(t *testing.T) {
	c := Stake()
	c.Owner = func(_ sign.PublicKey, accounts []sign.PublicKey) sign.PublicKey { return accounts[0] }
	out, err := campaign(t, c, upgradingRun)
	require.NoError(t, err, out)
	require.Contains(t, out, "release 1 is scheduled")
	require.NotContains(t, out, "is in force")
}

func TestIncompleteVoting(t *testing.T) {
	c := Stake()
	c.Owner = func(sign.PublicKey, []sign.PublicKey) sign.PublicKey { return sign.PublicKey{} }
	_, err := campaign(t, c, upgradingRun)
	require.ErrorContains(t, err, "not among the accounts")
	c.Decided = nil
	_, err = campaign(t, c, "")
	require.ErrorContains(t, err, "needs Decided")
}

func TestStakeWithALiar(t *testing.T) {
	long.SkipUnlessWide(t)
	out, err := campaign(t, Stake(), "--subject stake/liar/jolteon --seed 3 --episodes 1")
	require.NoError(t, err, out)
}
