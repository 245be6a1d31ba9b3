package node

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/internal/execution"
	"github.com/synodkit/synod/stm"
)

const (
	heartbeatPause = time.Second      // spares the signer and the peers of a node that replays old blocks
	heartbeatRetry = 10 * time.Second // after an error, since a signer's failure also holds up votes
)

// SeatingLedger is a ledger.Heartbeating that can take the seat of a validator whose node was away. The
// node then warns with [health.Unseated].
type SeatingLedger[S any] interface {
	// MissingSeat says why a key that was once elected lacks a seat, now or in a coming epoch. It returns
	// "" for other keys. A node with a key calls it before each call of Heartbeat.
	MissingSeat(s S, key sign.PublicKey) (cause string)

	// AwaitsHeartbeat reports whether a pending transaction is a heartbeat that the block after s can
	// hold. A stable leader that leaves such a one out is replaced before it goes stale.
	AwaitsHeartbeat(s S, raw []byte) bool
}

// heartbeats submits the transactions of a ledger.Heartbeating.
type heartbeats struct {
	next   func(ctx context.Context, state any, key sign.PrivateKey) ([]byte, error)
	key    sign.PrivateKey
	view   *chainView
	pool   *mempool.Pool[any, any]
	alerts *alerts
}

func (h heartbeats) run(ctx context.Context) error {
	var asked chain.Tip
	var sent chain.Hash
	for {
		head, err := stm.Query(ctx, func(tx *stm.Tx) execution.Executed {
			tx.Check(h.view.Tip(tx) != asked)
			tx.Check(h.pool.Status(tx, sent).Stage != mempool.Pending)
			return h.view.head(tx)
		})
		if err != nil {
			return err
		}
		asked = head.Tip
		h.noteSeat(ctx, head.State)
		pause := heartbeatPause
		switch raw, err := h.next(ctx, head.State, h.key); {
		case err != nil:
			h.alerts.warn(ctx, "heartbeat", PeerEvent{Kind: Disagreed, Err: fmt.Errorf("node: cannot make a heartbeat: %w", err)})
			pause = heartbeatRetry
		case raw == nil:
			continue
		default:
			sent = chain.HashOf(raw)
			_ = h.pool.Offer(ctx, raw) // needs no journal: if it is refused or lost, the next tip gives another
		}
		if err := env.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// noteSeat keeps the condition health.Unseated current. It is only a warning, because the node must go
// on serving, not least for the transaction that brings the seat back.
func (h heartbeats) noteSeat(ctx context.Context, state any) {
	cfg := h.view.cfg
	if cfg.extensions.MissingSeat == nil {
		return
	}
	cause := cfg.extensions.MissingSeat(state, h.key.Public())
	if cause == "" {
		cfg.Health.Resolve(ctx, health.Unseated)
		return
	}
	cfg.Health.Report(ctx, health.Condition{
		Kind: health.Unseated, Warning: true, Cause: cause,
		Remedy: "if it is jailed, have its owner send unjail; unless it has left for good, stop no other validator until this warning ends",
	})
}
