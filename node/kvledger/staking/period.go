package staking

import (
	"cmp"

	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
)

// Begin is App.Begin. In the first block after each Period it mints Reward, divides that and the fees
// by weight, jails the silent validators, and seats those with the most stake. Periods that pass
// without a block earn nothing. What is not paid out stays in bank.Fees for the next period. If an
// upgrade lengthens Period, the election that was due still takes place, since Unbond has counted on it.
//
// After a relaunch, block 1 jails the validators that the new genesis has dropped, and unjails those
// that it names unless they were punished. A new key in that genesis keeps its weight beside the elected
// validators, without rewards, until it registers. From the next election on it then needs stake.
func (p Params) Begin(c *kvledger.Context) error {
	if err := cmp.Or(p.check(c), p.checkHeartbeats(c)); err != nil {
		return err
	}
	if c.Height == 1 {
		p.adoptGenesis(c)
	}
	s, _ := schedules.Get(c, struct{}{})
	if p.Silence > 0 {
		s = p.watchSilence(c, s)
		schedules.Set(c, struct{}{}, s)
	}
	if s.Election > s.PeriodStart+p.Period { // Period has shrunk, and may grow again before it ends
		s.Election = s.PeriodStart + p.Period
		schedules.Set(c, struct{}{}, s)
	}
	now := c.Time.Unix()
	if now >= s.PeriodStart+p.Period {
		if err := p.payRewards(c, s); err != nil {
			return err
		}
		p.jailSilent(c, s)
		s.PeriodStart = now
	} else if now < s.Election {
		return nil
	}
	p.elect(c)
	s.Election = s.PeriodStart + p.Period
	schedules.Set(c, struct{}{}, s)
	return nil
}

func (p Params) payRewards(c *kvledger.Context, s schedule) error {
	if err := bank.Mint(c, bank.Fees, min(p.Reward, bank.SupplyMax-bank.Supply(c))); err != nil {
		return err
	}
	seats := c.Validators()
	total := ledger.Epoch{Validators: seats}.Total()
	pot := bank.Balance(c, bank.Fees)
	var bonded uint64
	for _, seat := range seats {
		v, _ := Validators.Get(c, seat.Key)
		backed := min(seat.Weight, v.Bonded.Tokens/p.Unit) // stake that has left earns nothing for the rest
		reward := fraction(pot, backed, total)
		if reward == 0 || v.Jailed || p.isSilent(c, seat.Key, s.Judged) {
			continue
		}
		commission := fraction(reward, v.Commission, whole)
		if err := bank.Send(c, bank.Reserved(bank.Fees), v.Owner, commission); err != nil {
			return err
		}
		v.Bonded.Tokens += reward - commission
		bonded += reward - commission
		saveValidator(c, seat.Key, v)
		c.Emit("reward", seat.Key.String(), decimal(reward-commission))
	}
	return bank.Send(c, bank.Reserved(bank.Fees), reservedStake, bonded)
}

// elect adds validators before it removes any, since the set must never be empty.
func (p Params) elect(c *kvledger.Context) {
	elected := map[sign.PublicKey]bool{}
	for _, r := range p.heaviest(c) {
		err := c.SetWeight(r.Key, r.tokens()/p.Unit)
		if err != nil && c.Weight(r.Key) == 0 { // such as a key that was punished before the chain had stake
			p.Jail(c, r.Key)
			continue
		}
		elected[r.Key] = true
	}
	if len(elected) == 0 {
		return
	}
	for _, seat := range c.Validators() {
		if !elected[seat.Key] && !isAppointed(c, seat.Key) {
			_ = c.SetWeight(seat.Key, 0) // cannot fail, since the elected stay
		}
	}
}

// isAppointed reports whether a seated key owes its seat to the genesis of a relaunch alone.
func isAppointed(c *kvledger.Context, key sign.PublicKey) bool {
	_, known := Validators.Get(c, key)
	return !known
}

func (p Params) heaviest(c *kvledger.Context) (top []rank) {
	for r := range ranking.All(c) {
		if len(top) == p.Seats || r.tokens() < p.Unit {
			break
		}
		top = append(top, r)
	}
	return top
}
