package hosted

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/blockapp"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/stm"
)

// gadgetApp is a chain with forks as the application of a finality gadget. A payload is a block,
// preceded by its Tree.ValidatorChange: a producer's header has no room for that digest, and the
// outgoing voters must certify their successors.
type gadgetApp struct {
	blocks *app
	chain  *node.Tree // set before the replica runs
	branch *stm.Var[*host.Branch]
}

var (
	_ host.Producer   = (*gadgetApp)(nil)
	_ host.Speculator = (*gadgetApp)(nil)
	_ host.EpochEnder = (*gadgetApp)(nil)
	_ host.Archive    = (*gadgetApp)(nil)
	_ host.Persistent = (*gadgetApp)(nil)
)

var errGadgetBuilds = errors.New("hosted: a finality gadget cannot build blocks")

func splitPayload(payload []byte) (change chain.Hash, block []byte) {
	n := copy(change[:], payload)
	return change, payload[n:]
}

func (g *gadgetApp) Branch(tx *stm.Tx) *host.Branch { return g.branch.Get(tx) }

func (*gadgetApp) EndsEpoch(payload []byte) bool {
	change, _ := splitPayload(payload)
	return change != chain.Hash{}
}

func (*gadgetApp) Prepare(context.Context, uint64, int) ([]byte, error) { return nil, errGadgetBuilds }

func (*gadgetApp) PrepareOn(context.Context, [][]byte, int) ([]byte, error) {
	return nil, errGadgetBuilds
}

func (g *gadgetApp) Validate(ctx context.Context, _ uint64, payload []byte) error {
	return g.ValidateOn(ctx, nil, payload)
}

// ValidateOn judges a block that another voter suggests.
func (g *gadgetApp) ValidateOn(ctx context.Context, pending [][]byte, payload []byte) error {
	last, err := stm.Query(ctx, g.chain.Finalized)
	for _, p := range append(slices.Clip(pending), payload) {
		if err == nil {
			err = g.checkAhead(ctx, p)
		}
		if err == nil {
			last, err = g.add(ctx, last, p)
		}
	}
	return err
}

// checkAhead refuses a block from the future before the ledger sees it.
func (g *gadgetApp) checkAhead(ctx context.Context, payload []byte) error {
	_, block := splitPayload(payload)
	h, err := blockapp.HeaderOf(block)
	if err != nil {
		return err
	}
	if ahead := g.blocks.Genesis.SlotStart(h.Slot()).Sub(env.Now(ctx)); ahead > blockapp.ClockTolerance {
		return fmt.Errorf("hosted: block %v is %v ahead, limit is %v", h.Tip(), ahead, blockapp.ClockTolerance)
	}
	return nil
}

// add validates a payload on its parent.
func (g *gadgetApp) add(ctx context.Context, parent chain.Tip, payload []byte) (chain.Tip, error) {
	announced, raw := splitPayload(payload)
	b, err := g.blocks.Decode(raw)
	if err == nil {
		err = g.blocks.Execute(ctx, parent, b)
	}
	if err != nil {
		return parent, err
	}
	change, err := g.chain.ValidatorChange(ctx, b.Header)
	if err == nil {
		err = checkChange(b.Header.BlockNo(), announced, change)
	}
	return b.Header.Tip(), err
}

func checkChange(at chain.BlockNo, announced, computed chain.Hash) error {
	if announced == computed {
		return nil
	}
	return fmt.Errorf("%w: block %d comes with the change %v, this node computed %v", ledger.ErrValidators, at, announced, computed)
}

func (g *gadgetApp) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	final, err := stm.Query(ctx, g.chain.Finalized)
	if err != nil {
		return consensus.Outcome{}, err
	}
	if uint64(final.BlockNo) < d.Height {
		if _, err := g.add(ctx, final, d.Payload); errors.Is(err, ledger.ErrValidators) { // Apply reports all others
			return consensus.Outcome{}, fmt.Errorf("%w: %w", node.ErrDiverged, err)
		}
	}
	change, block := splitPayload(d.Payload)
	d.Proof, d.Payload = slices.Concat(d.Proof, change[:]), block
	return g.blocks.Apply(ctx, d)
}

func (g *gadgetApp) Snapshot(ctx context.Context) (consensus.Snapshot, error) {
	if g.blocks.applied.BlockNo > 0 {
		return snapshotOf(g.blocks.applied), nil
	}
	final, err := stm.Query(ctx, g.chain.Finalized)
	return snapshotOf(final), err
}

func (g *gadgetApp) Restore(ctx context.Context, s consensus.Snapshot) error {
	height, err := g.AppliedHeight(ctx)
	if err == nil && height < s.Height {
		err = fmt.Errorf("hosted: block %d is the last final one, but consensus is at %d: the store has lost data", height, s.Height)
	}
	return err
}

func (g *gadgetApp) AppliedHeight(ctx context.Context) (uint64, error) {
	return stm.Query(ctx, func(tx *stm.Tx) uint64 { return uint64(g.blocks.tree(tx).Finalized(tx).BlockNo) })
}

func (g *gadgetApp) Payload(ctx context.Context, height uint64) ([]byte, error) {
	if final, err := g.AppliedHeight(ctx); err != nil || final < height {
		return nil, err
	}
	block, err := g.blocks.Payload(ctx, height)
	if block == nil {
		return nil, err
	}
	change, err := g.changeAt(ctx, chain.BlockNo(height))
	return slices.Concat(change[:], block), err
}

// changeAt returns the validator change of a final block.
func (g *gadgetApp) changeAt(ctx context.Context, height chain.BlockNo) (chain.Hash, error) {
	t, err := stm.Query(ctx, g.blocks.tree)
	if err != nil {
		return chain.Hash{}, err
	}
	c, err := t.Transition(ctx, height-1)
	if errors.Is(err, light.ErrNotFound) || err == nil && c.Height() != height {
		return chain.Hash{}, nil
	}
	return ledger.Epoch{Validators: c.Next}.SetHash(), err
}

// justification returns all of a decision that precedes the block.
func (g *gadgetApp) justification(ctx context.Context, h *chain.Header) ([]byte, error) {
	proof, err := g.blocks.decisionProof(ctx, h)
	if err != nil {
		return nil, err
	}
	change, err := g.changeAt(ctx, h.BlockNo())
	return slices.Concat(proof, change[:]), err
}
