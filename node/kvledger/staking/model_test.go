package staking_test

import (
	"bytes"
	"cmp"
	"math/big"
	"slices"

	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/kvledger/staking"
)

// model is the reference. It has no shares and no ranking. It keeps each delegator's claim as an exact
// fraction of tokens, and visits them all.
type model struct {
	supply, fees uint64
	weights      weights
	balances     claims
	validators   [votingKeys]modelValidator
}

type modelValidator struct {
	owner             int
	commission        uint64
	jailed, punished  bool
	bonded, unbonding claims
	due               [allKeys]int64
}

type claims [allKeys]big.Rat

func exact(n uint64) *big.Rat { return new(big.Rat).SetUint64(n) }

func floor(r *big.Rat) uint64 { return new(big.Int).Quo(r.Num(), r.Denom()).Uint64() }

// part returns n·a/b, or 0 if b is.
func part(n *big.Rat, a, b uint64) *big.Rat {
	r := new(big.Rat)
	if b > 0 {
		r.Quo(r.Mul(n, exact(a)), exact(b))
	}
	return r
}

func move(from, to, amount *big.Rat) {
	to.Add(to, amount)
	from.Sub(from, amount)
}

func (c *claims) total() uint64 {
	sum := new(big.Rat)
	for i := range c {
		sum.Add(sum, &c[i])
	}
	return floor(sum)
}

func (c *claims) scaleTo(total uint64) {
	before := c.total()
	for i := range c {
		c[i].Set(part(&c[i], total, before))
	}
}

func (m *model) wealth(i int) *big.Rat {
	sum := new(big.Rat).Set(&m.balances[i])
	for j := range m.validators {
		sum.Add(sum, &m.validators[j].bonded[i])
		sum.Add(sum, &m.validators[j].unbonding[i])
	}
	return sum
}

func (m *model) totalWeight() (total uint64) {
	for _, w := range m.weights {
		total += w
	}
	return total
}

func (m *model) jail(i int) {
	m.validators[i].jailed = true
	if m.weights[i] < m.totalWeight() {
		m.weights[i] = 0
	}
}

func (m *model) punish(p staking.Params, i int) {
	m.jail(i)
	v := &m.validators[i]
	if v.punished {
		return
	}
	v.punished = true
	for _, c := range []*claims{&v.bonded, &v.unbonding} {
		burned := floor(part(exact(c.total()), p.Slash, 10_000))
		c.scaleTo(c.total() - burned)
		m.supply -= burned
	}
}

func (m *model) endPeriod(p staking.Params) {
	minted := min(p.Reward, bank.SupplyMax-m.supply)
	m.supply += minted
	m.fees += minted
	pot := exact(m.fees)
	var eligible []int
	for i := range m.validators {
		v := &m.validators[i]
		tokens := v.bonded.total()
		if v.jailed || tokens < p.Unit {
			continue
		}
		eligible = append(eligible, i)
		reward := floor(part(pot, min(m.weights[i], tokens/p.Unit), m.totalWeight()))
		commission := floor(part(exact(reward), v.commission, 10_000))
		m.fees -= reward
		m.balances[v.owner].Add(&m.balances[v.owner], exact(commission))
		v.bonded.scaleTo(tokens + reward - commission)
	}
	tokens := func(i int) uint64 { return m.validators[i].bonded.total() }
	slices.SortFunc(eligible, func(a, b int) int {
		return cmp.Or(cmp.Compare(tokens(b), tokens(a)), bytes.Compare(keys[a][:], keys[b][:]))
	})
	if len(eligible) > 0 {
		m.weights = weights{}
	}
	for _, i := range eligible[:min(len(eligible), p.Seats)] {
		m.weights[i] = tokens(i) / p.Unit
	}
}
