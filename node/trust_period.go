package node

import (
	"errors"
	"time"

	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/node/light"
)

// checkTrustPeriod refuses a node that would trust former validators for ever without having been told to.
func (c *settings) checkTrustPeriod() error {
	if c.stakeChanges() && c.CatchUp.TrustPeriod == 0 && !c.offline {
		return errors.New("node: Config.CatchUp.TrustPeriod is missing, and this ledger's validators can change: " +
			"set it, or a kvledger's App.TrustPeriod, below the unbonding period, or to light.Forever if former validators stay honest")
	}
	return nil
}

func (c *settings) stakeChanges() bool {
	return c.Engine.Stake && c.extensions.Staked != nil && !c.extensions.FixedStake
}

func (c *settings) hasTrustPeriod() bool {
	return c.CatchUp.TrustPeriod > 0 && c.CatchUp.TrustPeriod != light.Forever
}

// mayNeedPin reports whether the node can become too late to go on without a pin. An engine without
// stake keeps the validators of the genesis, so it has no former ones to fear.
func (c *settings) mayNeedPin() bool { return c.Engine.Stake && c.hasTrustPeriod() }

// restartsNetwork reports whether a stopped network with these validators may need the node to start
// again. Such a node must go on without a pin, since nobody could give one that proves anything.
func (c *settings) restartsNetwork(validators ledger.Epoch) bool {
	isSentry := len(c.PrivatePeers) > 0
	return isSentry || !c.Engine.Key.IsZero() && validators.WeightOf(c.Engine.Key.Public()) > 0
}

// TipAgeMax returns the age of the tip at which a leader should make a block even without transactions, or 0
// if there is no limit. It is half of the trust period, beyond which a full node could not start without a pin.
//
//go:noinline
func (t *Tree) TipAgeMax() time.Duration {
	if cfg := partsOf(t).cfg; cfg.mayNeedPin() {
		return cfg.CatchUp.TrustPeriod / 2
	}
	return 0
}
