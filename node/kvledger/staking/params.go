package staking

import (
	"fmt"
	"time"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
)

const (
	whole            = 10_000                     // basis points
	unitMin          = 16                         // keeps the weight of the whole supply below ledger.WeightMax
	seatsMax         = kvledger.ValidatorsMax / 2 // an election adds validators before it removes any
	secondsMax int64 = 100 * 365 * 86400          // a few such times add to a Unix time without overflow
)

// Params are a chain's terms. Times are seconds of block time, and fractions are basis points, of
// which 10,000 make the whole. Unit, Seats, Period and Unbonding are required.
type Params struct {
	Unit       uint64 // tokens for each unit of weight, and the smallest bond; at least 16
	Reward     uint64 // tokens that are minted in each period, until the supply reaches its limit
	Slash      uint64 // the fraction of a validator's funds that evidence burns
	Commission uint64 // of the validators that Init registers
	Seats      int    // how many validators are elected; at most 512
	Period     int64  // between two payments of rewards, each of which an election follows

	// Unbonding is how long stake must wait, once it no longer votes, before it can be withdrawn. Punish
	// reaches all stake until it is withdrawn, also after this wait. Nodes and light clients need a
	// trust period that is shorter.
	Unbonding int64

	// Silence is how long a validator may send no heartbeat before it loses its reward and is jailed.
	// It must be at least twice App.Heartbeat. A validator has 32 to 63 blocks on top, so that no pause
	// between blocks can jail it. The default of 0 jails nobody.
	Silence int64

	// TestStake is the least that Allocate bonds for the first validators together if the genesis has
	// no file. It should dwarf the test funds, so that no test account can halt or take over the chain.
	TestStake uint64
}

// TrustPeriod returns a value for App.TrustPeriod: two thirds of Unbonding. The last third leaves time to
// punish a validator that has misled a node.
func (p Params) TrustPeriod() time.Duration { return time.Duration(p.Unbonding) * time.Second / 3 * 2 }

// check refuses App.Rules 0, under which package bank moves no tokens, and terms outside their limits.
// Params has no constructor, so each method that can fail makes this call
// (TestEveryEntryPointChecksTheTerms). The arithmetic relies on it: Unit is a divisor, and the function
// fraction needs a Slash and a Commission of at most the whole.
func (p Params) check(c *kvledger.Context) error {
	switch {
	case c.Rules() == 0:
		return kvledger.Refusal("staking: App.Rules is 0, want 1 or more")
	case p.Unit < unitMin || p.Unit > bank.SupplyMax:
		return refusef("staking: Params.Unit is %d, want %d to %d", p.Unit, unitMin, bank.SupplyMax)
	case p.TestStake > bank.SupplyMax:
		return refusef("staking: Params.TestStake is %d, limit is %d", p.TestStake, bank.SupplyMax)
	case p.Slash > whole:
		return refusef("staking: Params.Slash is %d, limit is %d", p.Slash, whole)
	case p.Commission > whole:
		return refusef("staking: Params.Commission is %d, limit is %d", p.Commission, whole)
	case p.Seats < 1 || p.Seats > seatsMax:
		return refusef("staking: Params.Seats is %d, want 1 to %d", p.Seats, seatsMax)
	case p.Period < 1 || p.Period > secondsMax:
		return refusef("staking: Params.Period is %d seconds, want 1 to %d", p.Period, secondsMax)
	case p.Unbonding < 1 || p.Unbonding > secondsMax:
		return refusef("staking: Params.Unbonding is %d seconds, want 1 to %d", p.Unbonding, secondsMax)
	case p.Silence < 0 || p.Silence > secondsMax:
		return refusef("staking: Params.Silence is %d seconds, want 0 to %d", p.Silence, secondsMax)
	}
	return nil
}

func refusef(format string, args ...any) error { return kvledger.Refusal(fmt.Sprintf(format, args...)) }
