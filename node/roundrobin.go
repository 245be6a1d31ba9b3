package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/internal/signing"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/trace"
)

// RoundRobinConfig configures [RoundRobin].
type RoundRobinConfig struct {
	Genesis chain.Genesis
	Key     sign.PrivateKey                    // a key of the genesis, or zero for a full node
	Store   store.Store                        // the node's; needed with a Key
	Tracer  trace.Tracer[leaderschedule.Event] // default: the node's Tracers.Forger
}

// RoundRobin returns the engine "leaderschedule": the keys of the genesis sign blocks in turn,
// whatever the ledger's stake. Each side of a long partition finalizes a history of its own.
func RoundRobin(c RoundRobinConfig) (*Engine, error) {
	schedule, err := leaderschedule.New(c.Genesis)
	if err != nil {
		return nil, fmt.Errorf("node: RoundRobinConfig.Genesis: %w", err)
	}
	forks := &Forks{
		CheckHeader: schedule.CheckHeader,
		GuardSync:   true,
		CheckBatch:  schedule.Prove,
		Author:      func(h *chain.Header) sign.PublicKey { return schedule.Key(schedule.Leader(h.Slot())) },
		Leader:      func(slot chain.Slot) sign.PublicKey { return schedule.Key(schedule.Leader(slot)) },
		Vouch:       func(block *chain.Header, after []*chain.Header) error { return schedule.Vouched(block.Slot(), after) },
	}
	c.Key = signing.Guarded(c.Key)
	e := &Engine{Name: leadersByTurn, Key: c.Key, NetworkTime: true, Forks: forks, VerifyEvidence: forks.VerifyEvidence}
	if c.Key.IsZero() {
		e.Run = func(context.Context, *Tree) error { return nil }
		return e, nil
	}
	if c.Store == nil {
		return nil, errors.New("node: RoundRobinConfig.Store is missing")
	}
	signer, err := leaderschedule.OpenSigner(schedule, c.Key, c.Store)
	if errors.Is(err, leaderschedule.ErrNotLeader) {
		return nil, fmt.Errorf("node: RoundRobinConfig.Key: %w", err)
	}
	if err != nil {
		return nil, err
	}
	e.Run = func(ctx context.Context, t *Tree) error {
		if !c.Tracer.On() {
			c.Tracer = t.ForgerEvents()
		}
		body := func(tx *stm.Tx, slot chain.Slot, _ chain.Tip) func() []byte { return t.Body(tx, slot) }
		tip := func(tx *stm.Tx) chain.Tip { tx.Check(t.TimeTrusted(tx, 0)); return t.Tip(tx) }
		return leaderschedule.Forger{Signer: signer, Tip: tip, Body: body, Submit: t.Submit, Tracer: c.Tracer}.Run(ctx)
	}
	return e, nil
}

// checkTime returns an error if a slot has not begun, and whether it is too far ahead for clocks
// that differ a little. All engines share the leader schedule's tolerance and error types.
func checkTime(g chain.Genesis, now time.Time, slot chain.Slot) (far bool, early error) {
	early = leaderschedule.CheckTime(g, now, slot)
	return early != nil && errors.As(early, new(*leaderschedule.TooFarAheadError)), early
}
