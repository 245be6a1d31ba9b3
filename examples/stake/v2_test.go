package stake

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
)

func TestVersion2JailsAfterHoursAndNotAfterARestart(t *testing.T) {
	const blocks = 100
	for absence, seats := range map[time.Duration]int{time.Hour: 4, 48 * time.Hour: 3} {
		c := kvledgertest.New(t, AppV2(), kvledger.Genesis{})
		for range blocks {
			c.Heartbeat(kvledgertest.Key(0), kvledgertest.Key(1), kvledgertest.Key(2))
			c.Advance(absence / blocks)
		}
		c.View(func(c *kvledger.Context) { require.Len(t, c.Validators(), seats, absence) })
	}
}

// The hash pins version 2 and the upgrade to it. Running chains fork if it changes.
func TestChainOfVersion1VotesForVersion2(t *testing.T) {
	const upgradeAt = 4
	old := kvledgertest.New(t, AppV1(), kvledger.Genesis{})
	for i := range 3 {
		owner := kvledgertest.Key(i)
		receipt, err := old.Send(owner, OpV1{Upgrade: &Vote{Validator: owner.Public(), Height: upgradeAt}})
		require.NoError(t, err)
		require.Empty(t, receipt.Reason)
	}
	c := kvledgertest.Restart(old, AppV2())
	c.Advance(time.Hour)
	c.Advance(time.Minute)

	owner := kvledgertest.Key(3)
	retire := OpV1{Retire: &Target{Validator: owner.Public()}}
	receipt, err := c.Send(owner, retire)
	require.NoError(t, err)
	require.Contains(t, receipt.Reason, "repeat at once")
	c.Heartbeat(kvledgertest.Key(0), kvledgertest.Key(1), kvledgertest.Key(2))
	receipt, err = c.Send(owner, retire)
	require.NoError(t, err)
	require.Empty(t, receipt.Reason)
	require.Equal(t, "06e1c5f6f85b6a7009d6c1c767f4627a1adc46ee0975ddfb06bab8c93f01d42f", c.Block().Header.Hash().String())
}
