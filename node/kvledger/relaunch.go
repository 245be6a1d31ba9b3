package kvledger

import (
	"fmt"

	"github.com/synodkit/synod/chain/ledger"
)

// seatGenesis records the validators of the genesis. From Rules 1 on, a key that an exported state has
// punished stays punished, and block 1 takes from it the weight that it had lost.
func (r *rules) seatGenesis(c *Context) error {
	d := c.draft
	d.markAllSeen()
	for _, v := range d.stake.Wanted {
		standing := standingPrefix + string(v.Key[:])
		if r.level == 0 || d.number(standing) != punished {
			d.setNumber(standing, bonded)
			continue
		}
		var exported stake
		if err := readRecord(d.read, stakeKey, &exported); err != nil {
			return err
		}
		kept := ledger.Epoch{Validators: exported.Wanted}.WeightOf(v.Key)
		if err := c.SetWeight(v.Key, min(v.Weight, kept)); err != nil {
			return fmt.Errorf("the exported state has punished validator %v: %w", v.Key, err)
		}
	}
	return nil
}

// continueVersion checks an exported state, and schedules its migration if it is one version behind.
func (r *rules) continueVersion(c *Context) error {
	d := c.draft
	var old head
	switch err := readRecord(d.read, headKey, &old); {
	case err != nil:
		return err
	case old.Rules > r.level:
		return fmt.Errorf("App.Rules is %d, want at least the %d of the exported state", r.level, old.Rules)
	case old.Version == r.version:
		r.checkEntries(c, func(schema) bool { return false }) // this runs at every start
		return nil
	case old.Version+1 != r.version:
		return fmt.Errorf("%w: the genesis has version %d, but its exported state needs %d or %d", ErrVersion, r.version, old.Version, old.Version+1)
	}
	d.head.Version = old.Version
	d.head.Rules = old.Rules
	d.head.UpgradeAt = 1
	return nil
}
