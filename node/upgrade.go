package node

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/internal/execution"
	"github.com/synodkit/synod/stm"
)

// UpgradingLedger is a ledger whose state schedules upgrades. While it lacks the rules for one, the node
// warns with [health.UpgradeNeeded]. The halt itself comes from ledger.Halting, or from Apply.
type UpgradingLedger[S any] interface {
	// MissingUpgrade returns the first block of a scheduled upgrade that this program cannot run, or 0.
	// It also names what that block needs, such as "version 2 of stake". It must be quick and read no disk.
	MissingUpgrade(s S) (at chain.BlockNo, needs string)
}

// MigratingLedger is a ledger that can do a block's long work, such as a migration, as soon as the block's
// parent is known. All nodes then work at the same time, instead of the proposer first and the others after it.
type MigratingLedger[S any] interface {
	// MigrateAhead does that work for the children of s, if there is any, and keeps the result for Body
	// and Apply. It may drop the results for blocks up to the height final. A task of the node calls it
	// with the state after each new tip, but skips the tips that pass meanwhile, so Body and Apply must
	// also be able to do the work. ctx ends with the node.
	MigrateAhead(ctx context.Context, s S, final chain.BlockNo)
}

// OutdatedLedger is a ledger whose stored chains keep rules with known faults until their operators act.
// The node warns of those with [health.OutdatedLedger].
type OutdatedLedger[S any] interface {
	// Outdated returns what is wrong with the rules after s, and what to do. Both are "" if nothing is.
	// It must be quick and read no disk.
	Outdated(s S) (cause, remedy string)
}

// migrateAhead is the task of a [MigratingLedger].
func (v *chainView) migrateAhead(ctx context.Context) error {
	var seen chain.Tip
	for {
		var final chain.BlockNo
		head, err := stm.Query(ctx, func(tx *stm.Tx) execution.Executed {
			tx.Check(v.Tip(tx) != seen)
			final = v.Finalized(tx).BlockNo
			return v.head(tx)
		})
		if err != nil {
			return err
		}
		seen = head.Tip
		v.exec.MigrateAhead(ctx, head, final)
	}
}

// noteOutdated keeps the condition health.OutdatedLedger current.
func (v *chainView) noteOutdated(ctx context.Context, state any) {
	outdated := v.cfg.extensions.Outdated
	if outdated == nil {
		return
	}
	cause, remedy := outdated(state)
	if cause == "" {
		v.cfg.Health.Resolve(ctx, health.OutdatedLedger)
		return
	}
	v.cfg.Health.Report(ctx, health.Condition{Kind: health.OutdatedLedger, Warning: true, Cause: cause, Remedy: remedy})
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
