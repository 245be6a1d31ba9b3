package node

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// nodeTree implements Chain and Tree. It passes each call of the engine to the component that answers it.
type nodeTree struct {
	*proposer
	*appender
	parts *assembly
}

func newTree(n *assembly) *Tree {
	t := &nodeTree{n.proposer, n.appender, n}
	return &Tree{Chain: t, impl: t, trace: n.cfg.Trace, health: n.cfg.Health, k: n.cfg.K}
}

func (t nodeTree) Self() p2p.PeerID { return t.parts.cfg.Network.Self() }

func (t nodeTree) Tip(tx *stm.Tx) chain.Tip { return t.parts.view.engineTip(tx) }

func (t nodeTree) Block(ctx context.Context, number chain.BlockNo) (chain.Block, error) {
	if t.parts.cfg.Engine.ExternalFinality {
		if tip, err := stm.Query(ctx, t.Tip); err == nil && number > tip.BlockNo {
			return chain.Block{}, fmt.Errorf("%w: block %d", chainsel.ErrNotFound, number)
		}
	}
	return t.parts.view.chain.BlockAt(ctx, number)
}

// body makes a block producer wait while its chain is one that the network has left behind.
func (t nodeTree) body(tx *stm.Tx, slot chain.Slot) func() []byte {
	tx.Check(!t.parts.pruning.stranded(tx) && !t.parts.pruning.atSnapshot(tx))
	tx.Check(!t.parts.forkSync.guard.holdsBack(tx))
	tx.Check(!t.parts.view.pin.holdsProducer(tx, t.parts.view.Tip(tx)))
	return t.proposer.body(tx, slot)
}

func (t nodeTree) Accuse(ctx context.Context, e *Equivocation) error {
	return t.parts.alerts.witnessed(ctx, t.parts.evidence.keep(ctx, e))
}

func (t nodeTree) Blame(ctx context.Context, peer p2p.PeerID, err error) {
	t.parts.conduct.report(ctx, &p2p.Violation{Peer: peer, Protocol: "order", State: "said", Kind: p2p.Invalid, Err: err})
}

func (t nodeTree) has(ctx context.Context, block chain.Hash) bool {
	return t.parts.view.has(ctx, block)
}

func (t nodeTree) epochAt(tx *stm.Tx, slot chain.Slot) ledger.Epoch {
	return t.parts.view.epochAt(tx, slot)
}

func (t nodeTree) fragment(tx *stm.Tx) chain.Fragment { return t.parts.view.fragment(tx) }

func (t nodeTree) allCandidates(tx *stm.Tx) []Candidate { return t.parts.forkSync.allCandidates(tx) }

func (t nodeTree) base(tx *stm.Tx) chain.Tip { return t.parts.view.chain.Base(tx) }

func (t nodeTree) ClockOffset(tx *stm.Tx) time.Duration { return t.parts.clock.ClockOffset(tx) }

func (t nodeTree) warn(ctx context.Context, topic string, e PeerEvent) {
	t.parts.alerts.warn(ctx, topic, e)
}

func (t nodeTree) Transition(ctx context.Context, after chain.BlockNo) (light.Certificate, error) {
	return t.parts.prover.Transition(ctx, after)
}

func (t nodeTree) proveTransition(ctx context.Context, height chain.BlockNo, proof []byte) error {
	return t.parts.certificates.ProveTransition(ctx, height, proof)
}

func (t nodeTree) checkpoint() (light.Certificate, error) { return t.parts.certificates.Checkpoint() }

func (t nodeTree) retention() int { return t.parts.view.retention() }

func (t nodeTree) Finalized(tx *stm.Tx) chain.Tip { return t.parts.view.Finalized(tx) }

func (t nodeTree) prefer(ctx context.Context, branch []chain.Block) error {
	return t.parts.view.chain.Prefer(ctx, branch)
}

func (t nodeTree) validatorChange(ctx context.Context, h *chain.Header) (chain.Hash, error) {
	return t.parts.view.validatorChange(ctx, h)
}

func (t nodeTree) forcedThrough(tx *stm.Tx) chain.BlockNo { return t.parts.view.forcedThrough(tx) }

func (t nodeTree) peerClocks(tx *stm.Tx) []time.Duration { return t.parts.clock.peerClocks(tx) }

func (t nodeTree) trustsTime(tx *stm.Tx, offset time.Duration) bool {
	return t.parts.clock.trusts(tx, offset)
}
