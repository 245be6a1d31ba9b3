package node

import (
	"context"
	"errors"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/node/internal/execution"
	"github.com/synodkit/synod/stm"
)

// forging is the state of the forger's task.
type forging struct {
	failed  bool            // the ledger refused our last block
	careful bool            // it has refused one since Start
	draft   execution.Draft // of the block being signed
}

// body reads selection and pool at one moment, and returns what makes the body from them. Trying a
// block before it is signed costs a second Apply, so that begins only once the ledger has refused one.
func (pr *proposer) body(tx *stm.Tx, slot chain.Slot) func() []byte {
	b := pr.builder(tx, slot)
	return func() []byte {
		pr.draft = execution.Draft{}
		if pr.draft.Err = pr.view.exec.Halt(b.On.Tip.BlockNo, b.On.State); pr.draft.Err != nil {
			return nil
		}
		if pr.careful {
			if pr.draft = b.Build(); pr.draft.Block.Header != nil {
				return pr.draft.Block.Body
			}
		}
		if pr.failed {
			return b.Body(nil)
		}
		_, body := b.Fill()
		if len(body) > chain.BodyBytesMax {
			pr.careful = true
			return b.Body(nil)
		}
		return body
	}
}

// submit hands a forged block to chain selection. That it lost against another block of the moment is no failure; that it is invalid is one, of
// the ledger, whose Body made what Apply refuses.
func (pr *proposer) submit(ctx context.Context, b chain.Block) error {
	if pr.view.noteHalt(ctx, pr.draft.Err) { // the block never leaves this node
		return pr.draft.Err
	}
	r, err := pr.view.offer(ctx, b)
	if err != nil {
		return err
	}
	pr.failed = r.Verdict == chainsel.Invalid
	pr.careful = pr.careful || pr.failed
	if err := stm.Do(ctx, func(tx *stm.Tx) error {
		if !pr.failed && r.Verdict != chainsel.TooFar {
			pr.forged.Update(tx, func(x uint64) uint64 { return x + 1 })
		}
		return nil
	}); err != nil {
		return err
	}
	return errors.Join(r.Err, pr.settle(ctx, pr.draft))
}
