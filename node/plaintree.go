package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/stm"
)

// TreeOf returns c if it is a Tree, which is what a node passes to Order.Run. Any other Chain, such
// as a wrapper, gives a Tree that builds on the tip only, and has neither forks nor stake.
func TreeOf(c Chain) *Tree {
	if t, ok := c.(*Tree); ok {
		return t
	}
	return &Tree{health: health.NewMonitor(), Chain: c, impl: plainTree{c}}
}

type plainTree struct{ Chain }

func (p plainTree) makeOn(ctx context.Context, parent chain.Hash, slot chain.Slot) (chain.Block, error) {
	if !p.has(ctx, parent) {
		return chain.Block{}, fmt.Errorf("%w: parent %v is not the tip", ErrNotNext, parent)
	}
	return p.Make(ctx, slot)
}

func (p plainTree) has(ctx context.Context, block chain.Hash) bool {
	tip, err := stm.Query(ctx, p.Tip)
	return err == nil && tip.Point.Hash == block
}

func (p plainTree) finalize(ctx context.Context, b chain.Block, _ []byte) ([]ledger.Validator, error) {
	return nil, p.Append(ctx, b)
}

func (p plainTree) Finalized(tx *stm.Tx) chain.Tip            { return p.Tip(tx) }
func (plainTree) prefer(context.Context, []chain.Block) error { return errors.ErrUnsupported }
func (plainTree) forcedThrough(*stm.Tx) chain.BlockNo         { return 0 }

func (plainTree) validatorChange(context.Context, *chain.Header) (chain.Hash, error) {
	return chain.Hash{}, nil
}

func (plainTree) Transition(context.Context, chain.BlockNo) (light.Certificate, error) {
	return light.Certificate{}, light.ErrNotFound
}

func (plainTree) proveTransition(context.Context, chain.BlockNo, []byte) error {
	return light.ErrNotFound
}

func (p plainTree) add(ctx context.Context, b chain.Block) error { return p.Check(ctx, b) }
func (p plainTree) fragment(tx *stm.Tx) chain.Fragment           { return chain.NewFragment(p.Tip(tx)) }
func (plainTree) body(*stm.Tx, chain.Slot) func() []byte         { return nil }
func (plainTree) submit(context.Context, chain.Block) error      { return errors.ErrUnsupported }
func (plainTree) epochAt(*stm.Tx, chain.Slot) ledger.Epoch       { return ledger.Epoch{} }
func (plainTree) allCandidates(*stm.Tx) []Candidate              { return nil }
func (plainTree) base(*stm.Tx) chain.Tip                         { return chain.Tip{} }
func (plainTree) ClockOffset(*stm.Tx) time.Duration              { return 0 }
func (plainTree) peerClocks(*stm.Tx) []time.Duration             { return nil }
func (plainTree) trustsTime(*stm.Tx, time.Duration) bool         { return true }
func (plainTree) warn(context.Context, string, PeerEvent)        {}
func (plainTree) checkpoint() (light.Certificate, error) {
	return light.Certificate{}, light.ErrNotFound
}
func (plainTree) retention() int { return 0 }
