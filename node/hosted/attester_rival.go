package hosted

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// A node that has derived other validators than the network can verify no later message of consensus.
// It does know the validators that attest its first wrong block, so any one peer can prove the right one.

const (
	// changeWait is how long consensus waits for the proof of a change of validators.
	changeWait = 2 * time.Second
	// rivalWait is how long our block may still get a proof. If a third of the weight runs a faulty
	// release, both blocks do, and the others must not stop.
	rivalWait = 10 * time.Second
)

// awaitChange delays the epoch that follows a block until the block is proved. With the wrong validators,
// this node and its peers would ban each other at the first vote. It does not wait while the previous
// change still lacks its proof. It waits for at most half the time by which the two blocks are apart, so
// that a distant node gains on a chain with frequent changes.
func (a *attester) awaitChange(ctx context.Context, height chain.BlockNo) error {
	previous := a.change.Load(ctx)
	a.change.Store(ctx, height)
	tip, err := stm.Query(ctx, a.tip)
	if err != nil {
		return err
	}
	at := a.Genesis.SlotStart(tip.Point.Slot)
	timer := env.NewTimer(ctx, min(changeWait, at.Sub(a.changedAt)/2))
	a.changedAt = at
	defer timer.Stop()
	return stm.Do(ctx, func(tx *stm.Tx) error {
		proved := a.proved(tx)
		tx.Check(proved >= height || !a.hasRival(tx) && (proved < previous || timer.Fired(tx)))
		return nil
	})
}

// reportingLate returns a side of a session that waits for the proof of the tip before it reports an
// essential peer's decision. A node that has missed a change of validators refuses the next decision,
// and the ban would end the session that can show why.
func (a *attester) reportingLate(side func(context.Context, p2p.Conn) error) func(context.Context, p2p.Conn) error {
	return func(ctx context.Context, c p2p.Conn) error {
		report := c.Report
		if report == nil {
			return side(ctx, c)
		}
		c.Report = func(ctx context.Context, v *p2p.Violation) {
			if errors.Is(v.Err, host.ErrRefused) && c.IsEssential(ctx) {
				timer := env.NewTimer(ctx, changeWait)
				defer timer.Stop()
				_ = stm.Await(ctx, func(tx *stm.Tx) bool { // the report is due in any case
					return a.proved(tx) >= a.height(tx) || a.hasRival(tx) || timer.Fired(tx)
				})
			}
			report(ctx, v)
		}
		return side(ctx, c)
	}
}

// answerHeader answers a question with a Count of 0.
func (a *attester) answerHeader(ctx context.Context, height chain.BlockNo) (out attestationAnswer, _ error) {
	h, err := a.header(ctx, height)
	if h != nil {
		out.Blocks = [][]byte{h.Bytes()}
	}
	return out, err
}

// header returns nil if the chain lacks a block.
func (a *attester) header(ctx context.Context, height chain.BlockNo) (*chain.Header, error) {
	t, err := stm.Query(ctx, a.tree)
	if err != nil {
		return nil, err
	}
	b, err := t.Block(ctx, height)
	if errors.Is(err, chainsel.ErrNotFound) {
		return nil, nil
	}
	return b.Header, err
}

// seekRival asks for the header of a peer whose attestations are not for the window's first block, and
// notes it if they prove it. The slot must be ours: no ledger can change that, while the blocks
// that a restore of all members has lost keep their proofs, in earlier slots.
func (a *attester) seekRival(ctx context.Context, ask func(attestationQuestion) (attestationAnswer, error), w proofWindow, offered []byte) error {
	got, err := ask(attestationQuestion{From: uint64(w.first)})
	if err != nil || len(got.Blocks) != 1 {
		return err
	}
	rival, err := chain.DecodeHeader(got.Blocks[0])
	if err != nil || rival.BlockNo() != w.first || rival.Hash() == w.open[0].hash || w.by.CheckProof(rival.Hash(), offered) != nil {
		return nil // the peer may not have the whole proof yet
	}
	own, err := a.header(ctx, w.first)
	if own != nil && own.Slot() == rival.Slot() {
		a.rival.Store(ctx, rival)
	}
	return err
}

// hasRival reports whether the rival has a proof, and our block has none.
func (a *attester) hasRival(tx *stm.Tx) bool {
	rival := a.rival.Get(tx)
	return rival != nil && a.proved(tx) < rival.BlockNo()
}

// yieldToRival returns host.ErrDiverged once a rival has been the only proved block for rivalWait.
func (a *attester) yieldToRival(ctx context.Context) error {
	for {
		rival, err := stm.Query(ctx, func(tx *stm.Tx) *chain.Header {
			tx.Check(a.hasRival(tx))
			return a.rival.Get(tx)
		})
		if err != nil {
			return err
		}
		if err := env.Sleep(ctx, rivalWait); err != nil {
			return err
		}
		if a.window.Load(ctx).proved < rival.BlockNo() {
			return fmt.Errorf("%w: the validators have attested block %v, and this node has derived another", host.ErrDiverged, rival)
		}
	}
}
