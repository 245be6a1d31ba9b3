package staking_test

import (
	"cmp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/kvledger/staking"
)

func withoutInit(a *kvledger.App[struct{}]) { a.Init = nil }

// TestInitRefusesMistakes has the values just outside these.
func TestTermsMayReachTheirLimits(t *testing.T) {
	const century = 100 * 365 * 86400
	f := newFixture(t, usualTerms(), 0)
	for _, p := range []staking.Params{
		{Unit: 16, Seats: 1, Period: 1, Unbonding: 1},
		{
			Unit: bank.SupplyMax, TestStake: bank.SupplyMax, Slash: 10_000, Commission: 10_000, Seats: 512,
			Period: century, Unbonding: century, Silence: century,
		},
	} {
		f.View(func(c *kvledger.Context) { require.NoError(t, p.Punish(c, keys[0])) })
	}
	require.NoError(t, f.register(alice, 4, f.consent(4, alice), 10_000))
}

func TestFirstStakeMayBeTheWholeSupply(t *testing.T) {
	p := usualTerms()
	p.Unit = bank.SupplyMax
	newFixture(t, p, 0, withoutInit).View(func(c *kvledger.Context) {
		require.NoError(t, cmp.Or(c.SetWeight(keys[1], 0), c.SetWeight(keys[2], 0), c.SetWeight(keys[3], 0)))
		require.NoError(t, p.Init(c, firstOwner))
		require.Equal(t, bank.SupplyMax, bank.Balance(c, staking.Staked))
	})
}

func TestAllocateRaisesTheStakesToTestStake(t *testing.T) {
	f := newFixture(t, usualTerms(), 0, withoutInit) // four validators of weight 1, and a Unit of 100
	for testStake, want := range map[uint64]uint64{0: 400, 300: 400, 400: 400, 401: 404, 4000: 4000} {
		f.TestStake = testStake
		f.View(func(c *kvledger.Context) {
			require.NoError(t, f.Allocate(c, kvledger.Genesis{Accounts: keys[owner:]}, 0))
			require.Equal(t, want, bank.Balance(c, staking.Staked), "TestStake %d", testStake)
		})
	}
}

func TestSharesAreWorthAtMostTheirFund(t *testing.T) {
	require.Zero(t, staking.Fund{}.Value(1))
	for shares, want := range []uint64{0, 3, 6, 10, 10} {
		require.Equal(t, want, staking.Fund{Tokens: 10, Shares: 3}.Value(uint64(shares)))
	}
}

func TestSecondPunishmentBurnsNothing(t *testing.T) {
	f := newFixture(t, usualTerms(), 0)
	require.NoError(t, cmp.Or(f.punish(0), f.punish(0)))
	require.EqualValues(t, 90, f.validator(0).Bonded.Tokens)
}

func TestRewardEndsAtTheLimitOfTheSupply(t *testing.T) {
	p := usualTerms()
	p.Reward = 1000
	f := newFixture(t, p, 0)
	require.NoError(t, f.do(owner, func(c *kvledger.Context) error {
		return bank.Mint(c, keys[bob], bank.SupplyMax-bank.Supply(c)-40)
	}))
	f.endPeriods(2)
	require.EqualValues(t, 110, f.validator(0).Bonded.Tokens)
}

func TestStakeThatHasLeftEarnsNothing(t *testing.T) {
	p := usualTerms()
	f := newFixture(t, p, 1000)
	require.NoError(t, f.bond(alice, 0, 100))
	f.endPeriods(1)
	require.NoError(t, f.unbond(alice, 0, 100))
	require.NoError(t, f.do(bob, func(c *kvledger.Context) error { return bank.Send(c, c.Sender, bank.Fees, 500) }))
	require.Equal(t, weights{2, 1, 1, 1}, f.weights())
	f.endPeriods(1)
	require.EqualValues(t, 200, f.validator(0).Bonded.Tokens, "it gets one fifth, not two")
}

func TestJailedValidatorThatKeepsItsSeatEarnsNothing(t *testing.T) {
	p := usualTerms()
	p.Reward = 1000
	f := newFixture(t, p, 0)
	require.NoError(t, cmp.Or(f.jail(0), f.jail(1), f.jail(2), f.jail(3)))
	f.endPeriods(1)
	require.Equal(t, weights{3: 1}, f.weights())
	require.EqualValues(t, 100, f.validator(3).Bonded.Tokens)
}

func TestSeatsStayWhileNobodyIsEligible(t *testing.T) {
	f := newFixture(t, usualTerms(), 0)
	for i := range 4 {
		require.NoError(t, f.unbond(owner, i, 1))
	}
	f.endPeriods(1)
	require.Equal(t, weights{1, 1, 1, 1}, f.weights())
	require.NoError(t, f.register(alice, 4, f.consent(4, alice), 0))
	require.NoError(t, f.retire(alice, 4), "without a seat it needs no successor")
}

func TestElectionOfAShorterPeriodTakesPlaceOnTime(t *testing.T) {
	f := newFixture(t, usualTerms(), 0)
	require.NoError(t, f.unbond(owner, 0, 100))
	longer := f.Params
	longer.Period *= 10
	for elapsed, want := range map[time.Duration]uint64{999 * time.Second: 1, 1000 * time.Second: 0} {
		f.View(func(c *kvledger.Context) {
			c.Height++
			c.Time = f.Genesis().Start.Add(elapsed)
			require.NoError(t, longer.Begin(c))
			require.Equal(t, want, c.Weight(keys[0]))
		})
	}
}
