package ledger

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/kvledger/staking"
)

func TestElectionFollowsTheStake(t *testing.T) {
	c := kvledgertest.New(t, App(), kvledger.Genesis{})
	chosen, other := kvledgertest.Key(0).Public(), kvledgertest.Key(1).Public()
	receipt, err := c.Send(kvledgertest.Key(4), Op{Bond: &stake.Payment{To: chosen, Amount: 1e11}})
	require.NoError(t, err)
	require.Empty(t, receipt.Reason)

	c.Advance(time.Duration(Terms().Period) * time.Second)
	c.View(func(c *kvledger.Context) {
		require.Greater(t, c.Weight(chosen), c.Weight(other), "there was no election: App.Begin must call terms.Begin")
	})
}

func TestDoubleVoteIsPunished(t *testing.T) {
	c := kvledgertest.New(t, App(), kvledger.Genesis{})
	offender := kvledgertest.Key(0).Public()
	_, err := c.Accuse(offender)
	require.NoError(t, err)
	c.View(func(c *kvledger.Context) {
		v, _ := staking.Validators.Get(c, offender)
		require.True(t, v.Punished, "App.Punish must call terms.Punish")
	})
}

// A chain of four that has jailed one validator halts at the next failure, so operators need time.
func TestValidatorKeepsItsSeatForAnHour(t *testing.T) {
	c := kvledgertest.New(t, App(), kvledger.Genesis{})
	for range 120 {
		c.Heartbeat(kvledgertest.Key(0), kvledgertest.Key(1), kvledgertest.Key(2))
		c.Advance(30 * time.Second)
	}
	c.View(func(c *kvledger.Context) { require.NotZero(t, c.Weight(kvledgertest.Key(3).Public())) })
}

func TestTrustEndsBeforeStakeCanBeWithdrawn(t *testing.T) {
	require.Positive(t, App().TrustPeriod)
	require.Less(t, App().TrustPeriod, time.Duration(Terms().Unbonding)*time.Second)
}

func TestValidatorRetires(t *testing.T) {
	c := kvledgertest.New(t, App(), kvledger.Genesis{})
	validator := kvledgertest.Key(0) // its own owner, since the genesis has no accounts
	receipt, err := c.Send(validator, Op{Retire: &stake.Target{Validator: validator.Public()}})
	require.NoError(t, err)
	require.Empty(t, receipt.Reason)
	c.View(func(c *kvledger.Context) { require.Zero(t, c.Weight(validator.Public())) })
}
