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
// those whose heartbeats are overdue would have a third of the remaining weight. All heartbeats are overdue
// after a pause between blocks, so a quiet chain refuses the first attempt. Its block brings fresh
// heartbeats, and a prompt second attempt succeeds.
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
// without Silence.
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
	switch {
	case overdue == 0 || 3*overdue < rest:
		return nil
	case c.Rules() >= 2:
		// Waiting would let the heartbeats of a quiet chain become overdue again.
		return refusef("the validator cannot retire now: weight %d of the other %d has no recent heartbeat, so the chain could halt; "+
			"repeat at once, since a pause between blocks delays heartbeats; if that fails too, those validators are down", overdue, rest)
	case 3*overdue >= rest+c.Weight(leaving):
		// Rules 1 refuse nothing if the overdue have a third already, which any pause makes them seem to
		// have. Their blocks must replay.
		return nil
	}
	return refusef("validator %v cannot retire now: weight %d of the other %d sends no heartbeats, so the chain would halt; wait until those validators are back or jailed",
		leaving, overdue, rest)
}
