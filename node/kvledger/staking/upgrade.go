package staking

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
)

// VoteUpgrade casts the vote of a seated validator, which the sender must own, for the height of the
// next App.Version. Height 0 votes to cancel. A vote stands until the validator casts another.
//
// A vote after which more than two thirds of the weight agree calls Context.Upgrade, and emits the
// event "upgrade". Changes of weight alone decide nothing, but repeating a vote counts all again.
func (p Params) VoteUpgrade(c *kvledger.Context, validator sign.PublicKey, height chain.BlockNo) error {
	v, err := p.owned(c, validator)
	switch {
	case err != nil:
		return err
	case v.Punished || c.Weight(validator) == 0:
		return refusef("validator %v has no seat, or was punished", validator)
	case height != 0 && height <= c.Height:
		return refusef("the upgrade height is %d, want more than %d", height, c.Height)
	}
	version, _ := c.Version()
	cast := vote{Version: version + 1, Height: height}
	votes.Set(c, validator, cast)
	c.Emit("vote", validator.String(), decimal(uint64(cast.Version)), decimal(uint64(height)))
	if !hasQuorum(c, cast) {
		return nil
	}
	c.Emit("upgrade", decimal(uint64(cast.Version)), decimal(uint64(height)))
	return c.Upgrade(cast.Version, height)
}

func hasQuorum(c *kvledger.Context, cast vote) bool {
	var agreeing, total uint64
	for _, seat := range c.Validators() {
		total += seat.Weight
		if other, _ := votes.Get(c, seat.Key); other == cast {
			agreeing += seat.Weight
		}
	}
	return 3*agreeing > 2*total
}
