package chains

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/synodkit/synod/sim/lifecycle/internal/trial"
)

const (
	dustKeys    = 16 // that have accounts and no nodes
	churnBlocks = 48
)

// churnKeys lets keys of weight 1 come and go in every block. That must take no turns from the validators.
func (w *network) churnKeys(ctx context.Context, r *rand.Rand) error {
	if !w.canStake() || w.protocol.Traits.Forks { // with forks, the validators change too rarely
		return w.lie(ctx, r)
	}
	w.Logf(ctx, "%d keys of weight 1 come and go for %d blocks", dustKeys, churnBlocks)
	w.Reach(pathChurn)
	before := w.blocksMade(ctx)
	goal := w.history.height() + churnBlocks
	err := w.await(ctx, oracleProgress, w.patience()+w.timeFor(churnBlocks), func() error {
		joins := w.history.height() < goal
		if w.toggleDust(joins) || joins {
			return errors.New("the keys of weight 1 have not finished their changes")
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := w.checkShares(ctx, before); err != nil {
		return err
	}
	return w.sleep(ctx, 3*int(w.epochSlots)) // until the last have left
}

// toggleDust lets the bonded keys leave, and with joins some others bond. It reports whether a change is open.
func (w *network) toggleDust(joins bool) bool {
	joined := 0
	for _, a := range w.dust {
		switch bonded := len(a.sent)%2 == 1; {
		case len(a.open()) > 0:
		case bonded:
			a.add(w.ledger.Stake(1, 0)).optional = true
		case joins && joined < dustKeys/4:
			a.add(w.ledger.Stake(0, 1)).optional = true
			joined++
		}
	}
	return slices.ContainsFunc(w.dust, func(a *account) bool { return len(a.open()) > 0 })
}

func (w *network) blocksMade(ctx context.Context) map[*member]uint64 {
	made := map[*member]uint64{}
	for _, m := range w.members {
		if n := m.node; n != nil {
			made[m] = query(ctx, n.Core.Forged)
		}
	}
	return made
}

// checkShares requires half of each validator's share of the blocks, where leaders take turns by weight. A
// lottery would need far more blocks.
func (w *network) checkShares(ctx context.Context, before map[*member]uint64) error {
	if t := w.protocol.Traits; !t.Rotates || !t.Weighted || t.Keyed || t.Merges {
		return nil
	}
	after := w.blocksMade(ctx)
	for _, m := range w.present() {
		made := after[m] - before[m]
		share := churnBlocks * m.stake.least / w.totalWeight()
		w.Logf(ctx, "%s has made %d blocks, and its share is %d", m.name, made, share)
		if made < share/2 {
			return trial.Violated(oracleShares, "%s has made %d of over %d blocks, and its share is %d", m.name, made, churnBlocks, share)
		}
	}
	return nil
}
