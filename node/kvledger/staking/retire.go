package staking

import (
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
)

// Retire takes a validator of the sender out of service, as Jail does: it loses its seat with all the
// weight of its delegators, who can unbond as usual. Unjail brings it back. Its node must keep running
// for Context.WeightDelay, until the seat is gone.
//
// Retire refuses to leave a chain that cannot go on. That is so if no other validator is eligible, or if
// it would raise to a third the weight of those whose heartbeats are overdue.
func (p Params) Retire(c *kvledger.Context, validator sign.PublicKey) error {
	v, err := p.owned(c, validator)
	if err != nil {
		return err
	}
	if v.Jailed {
		return refusef("validator %v is retired or jailed already", validator)
	}
	if c.Weight(validator) > 0 {
		if !p.hasSuccessor(c, validator) {
			return refusef("validator %v cannot retire until another one is eligible, with %d tokens or more", validator, p.Unit)
		}
		if err := p.checkQuorumWithout(c, validator); err != nil {
			return err
		}
	}
	c.Emit("retire", validator.String())
	p.Jail(c, validator)
	return nil
}

// hasSuccessor reports whether an election would seat another validator.
func (p Params) hasSuccessor(c *kvledger.Context, leaving sign.PublicKey) bool {
	for r := range ranking.All(c) {
		if r.Key != leaving {
			return r.tokens() >= p.Unit
		}
	}
	return false
}

// checkQuorumWithout refuses only until the overdue validators are back or jailed. So it refuses nothing
// without Silence, nor if they hold a third already, since nobody is jailed then.
func (p Params) checkQuorumWithout(c *kvledger.Context, leaving sign.PublicKey) error {
	if p.Silence == 0 {
		return nil
	}
	var overdue, rest uint64
	for _, seat := range c.Validators() {
		if seat.Key == leaving {
			continue
		}
		rest += seat.Weight
		if c.Time.Unix()-c.LastSeen(seat.Key).Unix() >= 2*c.Heartbeat() {
			overdue += seat.Weight
		}
	}
	if 3*overdue >= rest && 3*overdue < rest+c.Weight(leaving) && overdue > 0 {
		return refusef("validator %v cannot retire now: weight %d of the other %d sends no heartbeats, so the chain would halt; wait until those validators are back or jailed",
			leaving, overdue, rest)
	}
	return nil
}
