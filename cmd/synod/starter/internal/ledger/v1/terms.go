package ledger

import "github.com/synodkit/synod/node/kvledger/staking"

const (
	minute = 60 // terms count seconds of block time
	hour   = 60 * minute
	day    = 24 * hour
)

// Terms returns the terms of the stake. Review them before the launch.
func Terms() staking.Params {
	return staking.Params{
		Unit:      1_000_000, // tokens for each unit of weight, and the smallest bond
		Seats:     100,       // validators that are elected
		Period:    minute,    // between payments of rewards, each of which an election follows
		Reward:    750,       // tokens that each period mints: in a year, 5% of a supply of 8 billion
		Slash:     500,       // basis points of its stake that a validator loses for a double vote
		Unbonding: 21 * day,  // until unbonded stake can be withdrawn
		Silence:   12 * hour, // for which a validator may be down before it is jailed
		TestStake: 1e15,      // of the first validators, only if the genesis has no file of holders
	}
}
