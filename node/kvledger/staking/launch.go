package staking

import (
	"cmp"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
)

// Init registers the present validators. For each unit of their weight it mints Unit tokens, and bonds
// them in the owner's name. Call it once: in App.Init, or in App.Migrate if a running chain adopts stake.
//
// Whoever bonds half as much again can halt the chain, so give a real network weights that are a large
// part of its supply. Give it owners other than the voting keys too, although Init allows those.
func (p Params) Init(c *kvledger.Context, owner func(validator sign.PublicKey) sign.PublicKey) error {
	if err := cmp.Or(p.check(c), p.checkHeartbeats(c)); err != nil {
		return err
	}
	for _, seat := range c.Validators() {
		if limit := bank.SupplyMax / p.Unit; seat.Weight > limit {
			return refusef("staking: validator %v has weight %d, limit is %d", seat.Key, seat.Weight, limit)
		}
		pair := Pair{Delegator: owner(seat.Key), Validator: seat.Key}
		if err := register(c, seat.Key, pair.Delegator, p.Commission); err != nil {
			return err
		}
		if err := bank.Mint(c, pair.Delegator, seat.Weight*p.Unit); err != nil {
			return err
		}
		if err := p.bond(c, pair, seat.Weight*p.Unit); err != nil {
			return err
		}
	}
	schedules.Set(c, struct{}{}, schedule{PeriodStart: c.Time.Unix()})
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
	schedules.Set(c, struct{}{}, schedule{PeriodStart: min(s.PeriodStart, c.Time.Unix())})
}
