package node

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/health"
)

// UpgradingLedger is a ledger whose state schedules upgrades. While it lacks the rules for one, the node
// warns with [health.UpgradeNeeded]. The halt itself comes from ledger.Halting, or from Apply.
type UpgradingLedger[S any] interface {
	// MissingUpgrade returns the first block of a scheduled upgrade that this program cannot run, or 0.
	// It also names what that block needs, such as "version 2 of stake". It must be quick and read no disk.
	MissingUpgrade(s S) (at chain.BlockNo, needs string)
}

// noteUpgrade keeps the condition health.UpgradeNeeded current. A later block or a fork can move or
// cancel an upgrade.
func (v *chainView) noteUpgrade(ctx context.Context, state any) {
	missing := v.cfg.extensions.MissingUpgrade
	if missing == nil {
		return
	}
	at, needs := missing(state)
	if at == 0 {
		v.cfg.Health.Resolve(ctx, health.UpgradeNeeded)
		return
	}
	v.cfg.Health.Report(ctx, health.Condition{
		Kind: health.UpgradeNeeded, Warning: true,
		Cause:  fmt.Sprintf("an upgrade is scheduled: block %d needs %s, which this program lacks, so the node will halt there", at, needs),
		Remedy: "install a release that has it, or have the upgrade moved or cancelled before that block",
	})
}
