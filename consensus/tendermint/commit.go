package tendermint

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// laterMax is how many decisions of later heights are kept until their time.
const laterMax = 16

// learn takes another's decision of the next height, if it proves it.
func (h *host) learn(ctx context.Context, in incoming) error {
	d, err := DecodeDecision(in.raw)
	if err == nil && len(d.Block) > blockBytesMax { // what a quorum has decided stands, whatever our own limit is
		err = fmt.Errorf("%w: decision %d of %d bytes, limit is %d", ErrRefused, d.Height, len(d.Block), blockBytesMax)
	}
	if err != nil {
		h.config.Blame(ctx, in.from, err)
		return nil
	}
	if d.Height > h.tip.height+1 && d.Height <= h.tip.height+laterMax && len(h.later) < laterMax && len(d.Block) <= h.config.Limits.BlockBytes {
		h.later = append(h.later, in)
	}
	if d.Height != h.tip.height+1 || h.learned != nil {
		return nil // too early, or too late
	}
	if d.Epoch != h.tip.epoch {
		h.config.Blame(ctx, in.from, fmt.Errorf("%w: decision %d of epoch %d instead of %d", ErrRefused, d.Height, d.Epoch, h.tip.epoch))
		return nil
	}
	if err := d.Check(h.tip.set(), h.config.Verify); err != nil {
		h.config.Blame(ctx, in.from, fmt.Errorf("%w: %w", ErrRefused, err))
		return nil
	}
	b, err := DecodeBlock(d.Block)
	if err != nil || b.Height != d.Height || b.Prev != h.tip.value {
		return fmt.Errorf("%w: decision %d does not stand on what was decided here", ErrForked, d.Height)
	}
	if b.State != h.tip.state {
		return fmt.Errorf("%w: its state after height %d is %v, the quorum's is %v", ErrDiverged, h.tip.height, h.tip.state, b.State)
	}
	if err := h.checkOwnPrecommit(ctx, d); err != nil {
		return err
	}
	h.learned = &d
	if h.rules == nil {
		return h.commit(ctx, decision{Height: d.Height, Round: d.Round, Value: d.Value()})
	}
	if err := h.record(ctx, d.Bytes()); err != nil {
		return err
	}
	return h.post(ctx, learned{d.Height, d.Round, d.Value()})
}

// certify makes a decision of what the rules have decided.
func (h *host) certify(x decision) (Decision, error) {
	if h.learned != nil {
		if h.learned.Value() != x.Value {
			return Decision{}, fmt.Errorf("%w: height %d: %v and %v", ErrForked, x.Height, x.Value, h.learned.Value())
		}
		return *h.learned, nil
	}
	d := Decision{Epoch: h.tip.epoch, Height: x.Height, Round: x.Round, Block: h.blocks[x.Value].raw}
	slices.SortFunc(x.Precommits, func(a, b rule.Fact[slot, said]) int { return cmp.Compare(a.Author, b.Author) })
	for _, f := range x.Precommits {
		sig := h.proof(f)
		if sig == nil { // somebody with our key has said other things, so that the gate did not note ours
			sig = h.config.Sign(d.precommit())
		}
		d.Certificate.Signers = append(d.Certificate.Signers, int(f.Author))
		d.Certificate.Signatures = append(d.Certificate.Signatures, sig)
	}
	return DecodeDecision(d.Bytes()) // which keeps the bytes, and holds on to no message
}

// unspoken reports that a decision stands on our own precommit and that is not durable yet: after a crash we might vote for something else.
func (h *host) unspoken(x decision) bool {
	for _, f := range x.Precommits {
		if int(f.Author) == h.self {
			return len(h.gate.seen[seat{Precommit, x.Round, h.self}]) == 0
		}
	}
	return false
}

// commit applies a decision and goes on to the next height.
func (h *host) commit(ctx context.Context, x decision) error {
	if x.Height != h.tip.height+1 {
		return nil
	}
	if h.unspoken(x) {
		h.decided = &x
		return nil
	}
	d, err := h.certify(x)
	if err != nil {
		return err
	}
	was := h.tip
	if h.tip, err = h.apply(ctx, was, d); err != nil {
		return err
	}
	if err := h.store(ctx, d); err != nil {
		return err
	}
	h.drop()
	h.blocks = map[Value]candidate{}
	if err := h.publish(ctx, h.applied.Load(ctx).add(d)); err != nil {
		return err
	}
	h.over = h.tip.epoch != was.epoch || h.validator && !h.member && d.Height+1 >= h.voteFrom
	if err := h.post(ctx, applied{Height: d.Height, Last: h.over}); err != nil || h.over {
		return err
	}
	return h.enter(ctx)
}

// drop forgets accusations that a block has carried, or that are of no use in the next epoch.
func (h *host) drop() {
	var left []Accusation
	for _, a := range h.accused {
		if a.First.Epoch == h.tip.epoch && !h.tip.accused[h.tip.set().At(a.First.Author).ID] {
			left = append(left, a)
		}
	}
	h.accused = left
}

// store writes a decision and what it changes. The rules' next turn is written after it, so that neither can be lost without the other.
func (h *host) store(ctx context.Context, d Decision) error {
	var b store.Batch
	t, err := h.tip.bytes()
	if err != nil {
		return err
	}
	b.Put([]byte(keyTip), t)
	b.PutShared(decisionKey(d.Height), d.Bytes())
	for _, v := range slices.SortedFunc(maps.Keys(h.blocks), func(a, b Value) int { return bytes.Compare(a[:], b[:]) }) {
		b.Delete(blockKey(d.Height, v))
	}
	h.journal.clear(&b)
	h.prune(&b)
	write := &h.writes[d.Height%recentMax]
	if *write != nil { // that decision is about to leave memory, so the store must show it
		if err := (*write).Wait(ctx); err != nil {
			return err
		}
	}
	if *write, err = h.config.Store.Apply(ctx, &b, store.Visible); err != nil {
		return err
	}
	if every := Height(h.config.SnapshotEvery); d.Height/every > h.snapshotAt/every {
		return h.snapshot(ctx, t)
	}
	return nil
}

// prune deletes decisions older than Keep, but none that a restart would replay: the last snapshot
// may have been taken under other options.
func (h *host) prune(b *store.Batch) {
	for n := 0; n < deletesMax && h.oldest <= h.snapshotAt && h.tip.height-h.oldest >= Height(h.config.Keep); n++ {
		b.Delete(decisionKey(h.oldest))
		h.oldest++
	}
}

func (h *host) publish(ctx context.Context, d decisions) error {
	return stm.Do(ctx, func(tx *stm.Tx) error { h.applied.Set(tx, d); return nil })
}
