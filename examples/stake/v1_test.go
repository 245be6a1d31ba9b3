package stake

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/kvledger/staking"
)

func TestChainOfVersion0VotesForVersion1(t *testing.T) {
	const upgradeAt = 8
	owner := kvledgertest.Key(4)
	old := kvledgertest.New(t, App(), kvledger.Genesis{Accounts: []sign.PublicKey{owner.Public()}})
	for i := range 3 {
		receipt, err := old.Send(owner, Op{Upgrade: &Vote{Validator: kvledgertest.Key(i).Public(), Height: upgradeAt}})
		require.NoError(t, err)
		require.Empty(t, receipt.Reason)
	}
	c := kvledgertest.Restart(old, AppV1())
	retiring, silent := kvledgertest.Key(3).Public(), kvledgertest.Key(2).Public()
	retire := OpV1{Retire: &Target{Validator: retiring}}
	_, err := AppV1().SignFor(0, kvledger.Envelope{Key: owner}, retire)
	require.Error(t, err)
	_, err = c.Send(owner, retire)
	require.ErrorIs(t, err, kvledger.ErrVersion)
	payment := &Payment{To: retiring, Amount: 1}
	_, err = c.Send(owner, OpV1{Send: payment})
	require.ErrorIs(t, err, kvledger.ErrVersion, "each Chain signs for its own release")
	_, err = old.Send(owner, Op{Send: payment})
	require.NoError(t, err)

	runUntil := func(height chain.BlockNo) {
		for c.Block().Header.BlockNo() < height {
			c.Heartbeat(kvledgertest.Key(0), kvledgertest.Key(1), kvledgertest.Key(3))
			c.Advance(time.Second)
		}
	}
	runUntil(250)
	receipt, err := c.Send(owner, retire)
	require.NoError(t, err)
	require.Empty(t, receipt.Reason)
	c.View(func(c *kvledger.Context) {
		require.Len(t, c.Validators(), 2)
		require.Zero(t, c.Weight(retiring)+c.Weight(silent))
	})

	receipt, err = c.Send(owner, OpV1{Unjail: &Target{Validator: retiring}})
	require.NoError(t, err)
	require.Empty(t, receipt.Reason)
	runUntil(320)
	c.View(func(c *kvledger.Context) { require.NotZero(t, c.Weight(retiring)) })
}

// Each action is told from the others by its refusal.
func TestVersion1RunsEachAction(t *testing.T) {
	key := kvledgertest.Key(9).Public()
	own := kvledgertest.Key(0).Public()
	c := kvledgertest.New(t, AppV1(), kvledger.Genesis{})
	for reason, x := range map[string]OpV1{
		"insufficient funds":    {Send: &Payment{To: key, Amount: 2e12}},
		"want at least 1000000": {Bond: &Payment{To: own, Amount: 1}},
		"cannot unbond":         {Unbond: &Unbonding{Validator: own}},
		"is unbonding nothing":  {Withdraw: &Target{Validator: own}},
		"has not consented":     {Register: &Registration{Validator: key}},
		"is not registered":     {Retire: &Target{Validator: key}},
		"is not jailed":         {Unjail: &Target{Validator: own}},
		"the upgrade height":    {Upgrade: &Vote{Validator: own, Height: 1}},
	} {
		receipt, err := c.Send(kvledgertest.Key(0), x)
		require.NoError(t, err)
		require.Contains(t, receipt.Reason, reason)
	}
	require.ErrorContains(t, ExecuteV1(nil, staking.Params{}, OpV1{}), "no code for this action")
}

func TestEachFlagOfVersion1HasHelp(t *testing.T) {
	for _, action := range AppV1().Spec().Wallet.Actions {
		for _, field := range action.Fields {
			require.Contains(t, field.Help, " ", "%s --%s shows only its type", action.Name, field.Name)
		}
	}
}
