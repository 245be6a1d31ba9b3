package stake

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/testnet/spec"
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

// The first attempt comes after a pause, when a validator that is down looks like all others.
func TestNewChainKeepsAValidatorThatItNeeds(t *testing.T) {
	terms := TermsV2()
	app := ExtendV2(terms, func(c *kvledger.Context, x OpV1) error { return ExecuteV1(c, terms, x) })
	c := kvledgertest.New(t, app, kvledger.Genesis{})
	c.Advance(time.Minute)
	owner := kvledgertest.Key(0)
	for range 2 {
		receipt, err := c.Send(owner, OpV1{Retire: &Target{Validator: owner.Public()}})
		require.NoError(t, err)
		require.Contains(t, receipt.Reason, "the chain could halt")
		c.Heartbeat(owner, kvledgertest.Key(1), kvledgertest.Key(2))
	}
}

// With blocks a minute apart, only every second one has heartbeats, and the dry run sees the other.
func TestDryRunOfRetireIsProvisionalWhileHeartbeatsAreDue(t *testing.T) {
	app := AppV2()
	c := kvledgertest.New(t, app, kvledger.Genesis{})
	owner := kvledgertest.Key(3)
	dryRun := func(x OpV1) spec.Simulation {
		raw, err := app.Sign(kvledger.Envelope{Genesis: c.Genesis().Hash(), Key: owner, Fee: app.DefaultFee}, x)
		require.NoError(t, err)
		run, err := app.Spec().Simulate(c.Genesis().Hash(), c.State(), raw)
		require.NoError(t, err)
		return run
	}
	retire := OpV1{Retire: &Target{Validator: owner.Public()}}
	require.False(t, dryRun(retire).Provisional)

	c.Advance(time.Minute)
	require.False(t, dryRun(OpV1{Send: &Payment{To: owner.Public(), Amount: 1e18}}).Provisional)
	run := dryRun(retire)
	require.NotEmpty(t, run.Receipt.Failure)
	require.True(t, run.Provisional)

	c.Heartbeat(kvledgertest.Key(0), kvledgertest.Key(1), kvledgertest.Key(2))
	require.NoError(t, c.Queue(owner, retire))
	c.Advance(time.Minute)
	c.View(func(c *kvledger.Context) { require.Zero(t, c.Weight(owner.Public())) })
}
