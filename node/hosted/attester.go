package hosted

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/signing"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const (
	provedKey     = "order/proved"
	openBlocksMax = 256

	// A node gives up on blocks that stay without a proof for so long, while more than openBlocksMax
	// follow: its peers may have pruned them. It never gives up on a transition.
	proofTimeout = time.Minute
)

// attester collects proofs for the blocks of a DAG chain, in their order. Consensus waits for it
// only briefly, in awaitChange.
type attester struct {
	*adapter
	witness signing.Witness
	window  *stm.Var[proofWindow]
	change  *stm.Var[chain.BlockNo] // the newest applied block that changes the validators
	rival   *stm.Var[*chain.Header] // a proved block that differs from ours, or nil

	changedAt time.Time // the time of the block in change; it belongs to awaitChange

	// These belong to run.
	swept    chain.BlockNo
	giveUpAt time.Time // zero unless the chain is beyond the window
}

// proofWindow is the blocks that wait for attestations, all of one epoch. It is immutable.
type proofWindow struct {
	by     *signing.Signers
	proved chain.BlockNo // the newest block with a proof; all transitions up to it have one
	first  chain.BlockNo
	open   []openBlock
}

type openBlock struct {
	hash     chain.Hash
	attested []byte
}

func newAttester(a *adapter, traits host.Traits) *attester {
	return &attester{
		adapter: a, witness: signing.WitnessOf(traits.Byzantine, traits.WitnessWeight),
		window: stm.NewVar(proofWindow{}).Label("hosted.attestations"),
		change: stm.NewVar(chain.BlockNo(0)), rival: stm.NewVar[*chain.Header](nil),
	}
}

// attestBlocks makes attestations the engine's proofs. It returns a task that collects them while it
// runs another.
func (a *attester) attestBlocks(e *node.Engine, other func(context.Context, *node.Tree) error) func(context.Context, *node.Tree) error {
	e.Finality.Height, e.Finality.Proof, e.Sessions = a.proved, a.storedProof, append(e.Sessions, a.session())
	return func(ctx context.Context, t *node.Tree) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("attestations", func(ctx context.Context) error { return a.run(ctx, t) })
			s.Go("rivals", a.yieldToRival)
			if a.Key.Signer() != nil {
				s.Go("sign attestations", a.signLate)
			}
			return other(ctx, t)
		})
	}
}

func (w proofWindow) end() chain.BlockNo { return w.first + chain.BlockNo(len(w.open)) }

// complete returns how many of the first open blocks have enough attestations.
func (w proofWindow) complete() (n int) {
	for n < len(w.open) && w.by.Enough(w.open[n].attested) {
		n++
	}
	return n
}

func (a *attester) proved(tx *stm.Tx) chain.BlockNo { return a.window.Get(tx).proved }

// update changes the window. Sessions only add attestations, so run can rely on the rest.
func (a *attester) update(ctx context.Context, change func(proofWindow) proofWindow) error {
	return stm.Do(ctx, func(tx *stm.Tx) error { a.window.Set(tx, change(a.window.Get(tx))); return nil })
}

func (a *attester) run(ctx context.Context, t *node.Tree) error {
	if err := a.resume(ctx, t); err != nil {
		return err
	}
	for seen := chain.BlockNo(0); ; {
		tip, err := stm.Query(ctx, func(tx *stm.Tx) chain.BlockNo {
			tx.Check(a.height(tx) != seen || a.window.Get(tx).complete() > 0)
			return a.height(tx)
		})
		if err != nil {
			return err
		}
		if err = a.storeProofs(ctx, t); err == nil {
			err = a.openBlocks(ctx, t, tip)
		}
		if err != nil {
			return cmp.Or(ctx.Err(), fmt.Errorf("hosted: attesting blocks up to %d: %w", tip, err))
		}
		seen = tip
	}
}

// resume begins after the last proof. After a crash the chain may be shorter, and a transition that
// it has stored again lacks its proof.
func (a *attester) resume(ctx context.Context, t *node.Tree) error {
	var w proofWindow
	switch raw, err := a.Store.Get([]byte(provedKey)); {
	case errors.Is(err, store.ErrNotFound):
	case err != nil:
		return fmt.Errorf("hosted: reading %s: %w", provedKey, err)
	case len(raw) != 8:
		return fmt.Errorf("hosted: %s has %d bytes, want 8", provedKey, len(raw))
	default:
		w.proved = chain.BlockNo(binary.BigEndian.Uint64(raw))
	}
	if joined, err := t.Checkpoint(); err == nil { // the engine has read it before
		w.proved = max(w.proved, joined.Height())
	}
	tip, err := stm.Query(ctx, a.height)
	if err != nil {
		return err
	}
	w.proved = min(w.proved, tip)
	if w.by, err = a.storedSigners(ctx, t, w.proved); err != nil {
		return err
	}
	for {
		change, at, err := endOfEpoch(ctx, t, w.by)
		if err != nil {
			return err
		}
		if at > w.proved || len(change.Proof) == 0 {
			w.proved = min(w.proved, at-1)
			w.first = w.proved + 1
			return a.update(ctx, func(proofWindow) proofWindow { return w })
		}
		w.by = w.by.Next(change.Height(), change.Next)
	}
}

// endOfEpoch returns the transition that replaces the signers, and its height. That is the largest
// number if there is none yet.
func endOfEpoch(ctx context.Context, t *node.Tree, by *signing.Signers) (light.Certificate, chain.BlockNo, error) {
	change, err := t.Transition(ctx, by.After)
	switch {
	case errors.Is(err, light.ErrNotFound):
		return change, math.MaxUint64, nil
	case err != nil:
		return change, 0, err
	}
	return change, change.Height(), nil
}

// storeProofs takes the complete blocks out of the window.
func (a *attester) storeProofs(ctx context.Context, t *node.Tree) error {
	w, b := a.window.Load(ctx), new(store.Batch)
	n := w.complete()
	if n == 0 {
		return nil
	}
	for i, block := range w.open[:n] {
		b.Put(proofKey(w.first+chain.BlockNo(i)), block.attested)
	}
	by, last := w.by, w.first+chain.BlockNo(n-1)
	change, at, err := endOfEpoch(ctx, t, by)
	if err == nil && at == last {
		by, err = by.Next(change.Height(), change.Next), t.ProveTransition(ctx, at, w.open[n-1].attested)
	}
	if err == nil {
		a.swept, err = a.sweepProofs(ctx, b, a.swept)
		a.swept = min(a.swept, w.first) // these blocks may be pruned already
	}
	if err != nil {
		return err
	}
	b.Put([]byte(provedKey), binary.BigEndian.AppendUint64(nil, uint64(last)))
	putSigners(b, by)
	ticket, err := a.Store.Apply(ctx, b, store.Visible)
	if err == nil {
		err = ticket.Wait(ctx)
	}
	if err != nil {
		return err
	}
	a.giveUpAt = time.Time{}
	return a.update(ctx, func(w proofWindow) proofWindow { return proofWindow{by, last, last + 1, w.open[n:]} })
}

// openBlocks fills the window, with this node's attestations if it is a validator.
func (a *attester) openBlocks(ctx context.Context, t *node.Tree, tip chain.BlockNo) error {
	w := a.window.Load(ctx)
	change, at, err := endOfEpoch(ctx, t, w.by)
	if err != nil {
		return err
	}
	oldest, err := a.oldestWanted(ctx, t, w, tip)
	if err != nil {
		return err
	}
	first := max(w.first, min(oldest, at))
	var fresh []openBlock
	for height := max(first, w.end()); height <= min(tip, at) && height-first < openBlocksMax; height++ {
		b := change.Block // it outlasts pruning
		if height != at {
			if b, err = t.Block(ctx, height); errors.Is(err, chainsel.ErrNotFound) {
				break // it has just been pruned, and the next call leaves it out
			} else if err != nil {
				return err
			}
		}
		fresh = append(fresh, openBlock{b.Header.Hash(), w.by.Attest(a.Key, b.Header.Hash())})
	}
	return a.update(ctx, func(w proofWindow) proofWindow {
		return proofWindow{w.by, w.proved, first, slices.Concat(w.open[min(first, w.end())-w.first:], fresh)}
	})
}

// oldestWanted returns the height below which only transitions still need proofs.
func (a *attester) oldestWanted(ctx context.Context, t *node.Tree, w proofWindow, tip chain.BlockNo) (chain.BlockNo, error) {
	switch now := env.Now(ctx); {
	case tip < w.first+openBlocksMax:
		a.giveUpAt = time.Time{}
	case a.giveUpAt.IsZero():
		a.giveUpAt = now.Add(proofTimeout)
	case now.After(a.giveUpAt):
		a.giveUpAt = time.Time{}
		return tip, nil
	}
	base, err := stm.Query(ctx, t.Base)
	return base.BlockNo, err
}
