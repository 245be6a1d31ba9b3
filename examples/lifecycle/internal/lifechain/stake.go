package lifechain

import (
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/lifecycle/internal/lifeprotocol"
	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/kvledger/staking"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/sim/lifecycle"
)

// The campaign must know the weights. So the unit dwarfs a run's rewards, and each bond has a margin
// for the rising price of a share.
const (
	unit   uint64 = 1e12
	margin        = unit / 1000
	funds         = 100_000 * unit
	period        = 2 // seconds
)

// Stake returns examples/stake with short periods, in three releases that differ in their reward.
func Stake() lifecycle.Chain[kvledger.State, kvledger.Tx] {
	c := lifecycle.Chain[kvledger.State, kvledger.Tx]{
		Stake:            changeStake,
		StakeDelay:       period * time.Second,
		Slashes:          true,
		Vote:             vote,
		Decided:          decided,
		Faulty:           faultyStake,
		Vary:             lifeprotocol.VaryEntry,
		MisbehavingPeers: true,
		LyingMember:      true,
	}
	for version := range releases {
		c.Releases = append(c.Releases, stakeRelease(version).Spec())
	}
	return c
}

func vote(validator sign.PublicKey, height chain.BlockNo) lifecycle.Call {
	return lifecycle.Call{Action: "upgrade", Args: spec.Args{"validator": validator.String(), "height": fmt.Sprint(height)}}
}

func decided(r spec.Receipt) bool {
	return slices.ContainsFunc(r.Events, func(e spec.Event) bool { return e.Kind == "upgrade" })
}

func changeStake(have, want uint64) lifecycle.Call {
	if want > have {
		return lifecycle.Call{Action: "bond", Args: spec.Args{"to": lifecycle.Sender, "amount": fmt.Sprint((want-have)*unit + margin)}}
	}
	return lifecycle.Call{Action: "unbond", Args: spec.Args{"validator": lifecycle.Sender, "shares": fmt.Sprint((have - want) * unit)}}
}

func stakeRelease(version int) kvledger.App[stake.Op] {
	a := stake.New(staking.Params{
		Unit: unit, Seats: 100, Period: period, Unbonding: 3600, Slash: 500, Commission: 1000, Reward: uint64(100 + version),
	})
	a.Version = uint32(version)
	a.Heartbeat = 5 // without Silence, since a jailing would change the weights
	if version > 0 {
		a.Previous = stakeRelease(version - 1)
	}
	allocate := a.Init
	a.Init = func(c *kvledger.Context, g kvledger.Genesis) error {
		if err := allocate(c, g); err != nil {
			return err
		}
		return registerAccounts(c, g.Accounts)
	}
	return a
}

// registerAccounts lets each key become a validator by one transaction, as the campaign expects.
func registerAccounts(c *kvledger.Context, accounts []sign.PublicKey) error {
	for _, key := range accounts {
		if c.Weight(key) == 0 {
			staking.Validators.Set(c, key, staking.Validator{Owner: key})
		}
		if err := bank.Mint(c, key, funds); err != nil {
			return err
		}
	}
	return nil
}

func faultyStake(version int, height chain.BlockNo) spec.Ledger[kvledger.State, kvledger.Tx] {
	a := stakeRelease(version)
	begin := a.Begin
	a.Begin = func(c *kvledger.Context) error {
		if c.Height >= height {
			return bank.Mint(c, bank.Fees, 1)
		}
		return begin(c)
	}
	return a.Spec()
}
