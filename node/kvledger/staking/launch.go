package staking

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
)

// Allocate is a whole App.Init. It mints the balances of Genesis.Allocations, and then does what Init
// does. Without a file, it multiplies all stakes by one factor so that they reach TestStake.
func (p Params) Allocate(c *kvledger.Context, g kvledger.Genesis, testFunds uint64) error {
	allocations, err := g.Allocations(c, testFunds)
	if err != nil {
		return err
	}
	for _, a := range allocations.Balances {
		if err := bank.Mint(c, a.Holder, a.Amount); err != nil {
			return err
		}
	}
	tokensPerWeight := p.Unit
	if len(g.Data) == 0 {
		total := ledger.Epoch{Validators: c.Validators()}.Total()
		tokensPerWeight = max(p.Unit, (p.TestStake+total-1)/total)
	}
	return p.bondFirst(c, allocations.Owner, tokensPerWeight)
}

// ReviewGenesis is App.ReviewGenesis. It objects if the validators' weights stand for less than a tenth
// of the supply, since a few holders could then halt the chain or take it over. It also objects to a
// relaunch that seats a retired or jailed validator, whose node may be gone.
func (p Params) ReviewGenesis(c *kvledger.Context) error {
	if err := p.check(c); err != nil {
		return err
	}
	var weight uint64
	var objections []string
	for _, seat := range c.Validators() {
		if v, known := Validators.Get(c, seat.Key); !known {
			weight += seat.Weight
		} else if !v.Punished {
			weight += v.Bonded.Tokens / p.Unit
			if v.Jailed {
				objections = append(objections, fmt.Sprintf("validator %v was retired or jailed, but this genesis seats it again: "+
					"run its node or leave it out, since the chain may not start without it", seat.Key))
			}
		}
	}
	supply := bank.Supply(c)
	if units := supply / p.Unit; weight < units/10 {
		objections = append(objections, fmt.Sprintf("whoever bonds %d of the %d tokens can halt this chain: the validators' weights add up to %d, want %d or more",
			(weight+1)/2*p.Unit, supply, weight, units/9))
	}
	if len(objections) > 0 {
		return kvledger.Refusal(strings.Join(objections, "; "))
	}
	return nil
}

// Init registers the present validators. For each unit of their weight it mints Unit tokens, and bonds
// them in the owner's name. Call it once: in App.Init, or in App.Migrate if a running chain adopts stake.
//
// Whoever bonds half as much again can halt the chain, so give a real network weights that are a large
// part of its supply. Give it owners other than the voting keys too, although Init allows those.
func (p Params) Init(c *kvledger.Context, owner func(validator sign.PublicKey) sign.PublicKey) error {
	return p.bondFirst(c, owner, p.Unit)
}

func (p Params) bondFirst(c *kvledger.Context, owner func(sign.PublicKey) sign.PublicKey, tokensPerWeight uint64) error {
	if err := cmp.Or(p.check(c), p.checkHeartbeats(c)); err != nil {
		return err
	}
	for _, seat := range c.Validators() {
		if limit := bank.SupplyMax / tokensPerWeight; seat.Weight > limit {
			return refusef("staking: validator %v has weight %d, limit is %d", seat.Key, seat.Weight, limit)
		}
		pair := Pair{Delegator: owner(seat.Key), Validator: seat.Key}
		if err := register(c, seat.Key, pair.Delegator, p.Commission); err != nil {
			return err
		}
		if err := bank.Mint(c, pair.Delegator, seat.Weight*tokensPerWeight); err != nil {
			return err
		}
		if err := p.bond(c, pair, seat.Weight*tokensPerWeight); err != nil {
			return err
		}
	}
	schedules.Set(c, struct{}{}, schedule{PeriodStart: c.Time.Unix(), Election: c.Time.Unix() + p.Period})
	return nil
}

// adoptGenesis runs in block 1, whose state may have been exported from another chain.
func (p Params) adoptGenesis(c *kvledger.Context) {
	for r := range ranking.All(c) {
		if r.tokens() < p.Unit {
			break
		}
		if c.Weight(r.Key) == 0 { // it may have no node on this chain, so it must not regain its seat unasked
			p.Jail(c, r.Key)
		}
	}
	for _, seat := range c.Validators() {
		v, _ := Validators.Get(c, seat.Key)
		if v.Punished {
			p.Jail(c, seat.Key)
		} else if v.Jailed {
			unjail(c, seat.Key, v)
		}
	}
	for key := range votes.All(c) { // they name heights of the other chain
		votes.Delete(c, key)
	}
	s, _ := schedules.Get(c, struct{}{})
	schedules.Set(c, struct{}{}, schedule{PeriodStart: min(s.PeriodStart, c.Time.Unix()), Election: s.Election})
}
