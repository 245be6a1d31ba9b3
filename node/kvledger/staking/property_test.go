package staking_test

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/kvledger/staking"
)

// Tokens are conserved, and every step has the model's result but for rounding. That never favours
// the sender, costs it less than two tokens, and costs nobody else anything.
func TestAgainstTheModel(t *testing.T) {
	for seed := range long.Seeds(long.Width(2, 12), 1000) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { randomHistory(t, uint64(seed)) })
	}
}

// The roots pin tables, events and refusals. Running chains fork if they change under Rules 1.
func TestPortableRoots(t *testing.T) {
	roots := slices.Concat(randomHistory(t, 1).roots, randomHistory(t, 2).roots,
		voteOnUpgrades(t).roots, registerValidator(t).roots, jailSilentValidator(t).roots)
	require.Equal(t, "226aff0cd2b119bee9ab4e61efa1388bcb5d91118577307736efa4a38430f769", chain.HashOf(roots).String())
}

func pick(r *rand.Rand, values ...uint64) uint64 { return values[r.IntN(len(values))] }

func randomHistory(t *testing.T, seed uint64) *fixture {
	r := rand.New(rand.NewPCG(seed, 0))
	p := usualTerms()
	p.Unit = pick(r, 16, 17, 1000)
	p.Seats = 1 + r.IntN(votingKeys)
	p.Reward = pick(r, 0, 7, 1001, 1e9, math.MaxUint64)
	p.Slash = pick(r, 0, 1, 3333, 9999, 10_000)
	p.Commission = pick(r, 0, 1234)
	f := newFixture(t, p, pick(r, 5000, 1e9, bank.SupplyMax/4-p.Unit))
	require.NoError(t, f.register(alice, 4, f.consent(4, alice), 10_000))
	require.NoError(t, f.register(bob, 5, f.consent(5, bob), 1))
	want := f.observe()
	for range 400 {
		rounder := f.randomStep(r, want)
		got := f.observe()
		compare(t, want, got, rounder)
		want = got // so that roundings do not add up
	}
	return f
}

const nobody = -1

// randomStep acts on both the chain and the model. It returns the account that rounding may cost something.
func (f *fixture) randomStep(r *rand.Rand, m *model) int {
	sender := owner + r.IntN(allKeys-owner)
	i := r.IntN(votingKeys)
	v := &m.validators[i]
	switch n := r.IntN(100); {
	case n < 75:
		f.randomDelegation(r, m, sender, i)
		return sender
	case n < 76:
		require.NoError(f.t, f.punish(i))
		m.punish(f.Params, i)
	case n < 78:
		require.NoError(f.t, f.jail(i))
		m.jail(i)
	case n < 86:
		sender = int(pick(r, uint64(sender), uint64(v.owner)))
		if f.expect(sender == v.owner && v.jailed && !v.punished, f.unjail(sender, i)) {
			v.jailed = false
		}
	case n < 90:
		fee := floor(&m.balances[sender]) >> r.IntN(20)
		require.NoError(f.t, f.do(sender, func(c *kvledger.Context) error { return bank.Send(c, c.Sender, bank.Fees, fee) }))
		m.balances[sender].Sub(&m.balances[sender], exact(fee))
		m.fees += fee
	default:
		f.endPeriods(1)
		m.endPeriod(f.Params)
	}
	return nobody
}

func (f *fixture) randomDelegation(r *rand.Rand, m *model, sender, i int) {
	var d staking.Delegation
	var now int64 // of the next block
	f.View(func(c *kvledger.Context) {
		d, _ = staking.Delegations.Get(c, staking.Pair{Delegator: keys[sender], Validator: keys[i]})
		now = c.Time.Unix() + 1
	})
	v := &m.validators[i]
	switch r.IntN(3) {
	case 0:
		balance := floor(&m.balances[sender])
		tokens := pick(r, f.Unit-1, f.Unit+r.Uint64N(50), balance>>r.IntN(12), balance/7, balance+1, math.MaxUint64)
		fund := f.validator(i).Bonded
		price := part(exact(fund.Tokens), 1, fund.Shares)
		if f.expect(!v.punished && f.Unit <= tokens && tokens <= balance && price.Cmp(exact(tokens)) <= 0, f.bond(sender, i, tokens)) {
			paid := balance - f.balance(sender)
			require.LessOrEqual(f.t, tokens-paid, floor(price), "the change")
			move(&m.balances[sender], &v.bonded[sender], exact(paid))
		}
	case 1:
		shares := pick(r, 1, d.Bonded/3, d.Bonded-1, d.Bonded, d.Bonded+1)
		if f.expect(0 < shares && shares <= d.Bonded, f.unbond(sender, i, shares)) {
			move(&v.bonded[sender], &v.unbonding[sender], part(&v.bonded[sender], shares, d.Bonded))
			v.due[sender] = now + f.Period + f.Unbonding
		}
	default:
		if f.expect(d.Unbonding > 0 && now >= v.due[sender], f.withdraw(sender, i)) {
			move(&v.unbonding[sender], &m.balances[sender], &v.unbonding[sender])
		}
	}
}

func (f *fixture) expect(accepted bool, refusal error) bool {
	f.t.Helper()
	require.Equal(f.t, accepted, refusal == nil, "refusal: %v", refusal)
	return accepted
}

// observe reads the chain as a model, and requires that all its tokens and shares have a holder.
func (f *fixture) observe() *model {
	m := new(model)
	f.View(func(c *kvledger.Context) {
		m.supply = bank.Supply(c)
		m.fees = bank.Balance(c, bank.Fees)
		m.weights = weightsIn(c)
		var staked uint64
		for i := range m.validators {
			v, _ := staking.Validators.Get(c, keys[i])
			m.validators[i] = modelValidator{owner: slices.Index(keys, v.Owner), commission: v.Commission, jailed: v.Jailed, punished: v.Punished}
			into := &m.validators[i]
			var bonded, unbonding uint64
			for j := owner; j < allKeys; j++ {
				d, _ := staking.Delegations.Get(c, staking.Pair{Delegator: keys[j], Validator: keys[i]})
				into.bonded[j].Set(part(exact(v.Bonded.Tokens), d.Bonded, v.Bonded.Shares))
				into.unbonding[j].Set(part(exact(v.Unbonding.Tokens), d.Unbonding, v.Unbonding.Shares))
				into.due[j] = d.Due
				bonded += d.Bonded
				unbonding += d.Unbonding
			}
			require.Equal(f.t, staking.Fund{Tokens: into.bonded.total(), Shares: bonded}, v.Bonded)
			require.Equal(f.t, staking.Fund{Tokens: into.unbonding.total(), Shares: unbonding}, v.Unbonding)
			staked += v.Bonded.Tokens + v.Unbonding.Tokens
		}
		for i, key := range keys {
			m.balances[i].SetUint64(bank.Balance(c, key))
		}
		require.Equal(f.t, staked, bank.Balance(c, staking.Staked))
		require.Equal(f.t, m.supply, staked+m.fees+m.balances.total())
	})
	return m
}

func compare(t *testing.T, want, got *model, rounder int) {
	require.Equal(t, want.supply, got.supply)
	require.Equal(t, want.fees, got.fees)
	require.Equal(t, want.weights, got.weights)
	near := func(a, b *big.Rat) bool {
		difference := new(big.Rat).Sub(a, b)
		return difference.Abs(difference).Cmp(exact(2)) < 0
	}
	for j := owner; j < allKeys; j++ {
		has, deserves := got.wealth(j), want.wealth(j)
		fair := has.Cmp(deserves) >= 0
		if j == rounder {
			fair = has.Cmp(deserves) <= 0
		}
		require.True(t, fair && near(has, deserves), "account %d has %v, want %v; the sender is %d", j, has, deserves, rounder)
		for i := range want.validators {
			w, g := &want.validators[i], &got.validators[i]
			require.True(t, near(&w.bonded[j], &g.bonded[j]) && near(&w.unbonding[j], &g.unbonding[j]))
			require.True(t, g.unbonding[j].Sign() == 0 || w.due[j] == g.due[j])
			require.True(t, w.jailed == g.jailed && w.punished == g.punished)
		}
	}
}
