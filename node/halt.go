package node

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/internal/execution"
	"github.com/synodkit/synod/stm"
)

// armHalt applies Config.HaltAt. Stored blocks must still be replayed, so a chain that is past that
// height halts at its tip.
func (v *chainView) armHalt() error {
	if v.cfg.HaltAt == 0 {
		return nil
	}
	ends, _, err := v.stored().Ends()
	v.exec.HaltAt = max(v.cfg.HaltAt, ends.Tip.BlockNo)
	return err
}

func (v *chainView) stored() disk.Chain {
	return disk.Chain{Store: v.cfg.Store, Genesis: v.cfg.Genesis.Hash()}
}

// watchHalt keeps the conditions health.Halted, health.UpgradeNeeded and health.OutdatedLedger current.
// A fork can lead away from a halt.
func (v *chainView) watchHalt(ctx context.Context) error {
	var seen chain.Tip
	for {
		head, err := stm.Query(ctx, func(tx *stm.Tx) execution.Executed {
			tx.Check(v.Tip(tx) != seen)
			return v.head(tx)
		})
		if err != nil {
			return err
		}
		seen = head.Tip
		v.noteUpgrade(ctx, head.State)
		v.noteOutdated(ctx, head.State)
		if v.cfg.HaltAt == 0 && v.cfg.extensions.Halt == nil { // then only Apply reports a halt
			continue
		}
		if !v.noteHalt(ctx, cmp.Or(v.exec.Halt(seen.BlockNo, head.State), v.exec.PendingHalt())) {
			v.cfg.Health.Resolve(ctx, health.Halted)
		}
	}
}

// noteHalt reports whether err is a halt, and if so tells the operator.
func (v *chainView) noteHalt(ctx context.Context, err error) bool {
	if !errors.Is(err, ledger.ErrHalt) {
		return false
	}
	v.cfg.Health.Report(ctx, health.Condition{
		Kind: health.Halted, Cause: strings.TrimPrefix(err.Error(), ledger.ErrHalt.Error()+": "),
		Remedy: "restart the node with the release and the settings for the next block",
	})
	return true
}

// awaitShutdown holds a decided block that a halted node must neither execute nor refuse. The engine
// delivers it again after a restart.
func awaitShutdown(ctx context.Context) error {
	return stm.Do(ctx, func(*stm.Tx) error { return stm.ErrRetry })
}
