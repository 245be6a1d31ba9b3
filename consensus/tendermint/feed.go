package tendermint

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// feed is what a replica has to say, or to repeat, about the height it is at and the one before: a list that only grows, by numbers that go on over heights.
type feed struct {
	first uint64
	begun uint64   // the number with which the height began
	raw   [][]byte // appended to by one task alone, so that lists seen before stay what they are
}

// feedMax bounds a feed; beyond it the oldest half is forgotten.
const feedMax = 1 << 16

func (f feed) add(raw ...[]byte) feed {
	f.raw = append(f.raw, raw...)
	if len(f.raw) > feedMax {
		n := len(f.raw) / 2
		f.first += uint64(n)
		f.raw = append([][]byte(nil), f.raw[n:]...)
	}
	return f
}

// cut begins another height, and forgets what was said before the last: not everyone has heard yet why that is over.
func (f feed) cut() feed {
	end, from := f.first+uint64(len(f.raw)), max(f.begun, f.first)
	return feed{first: from, begun: end, raw: append([][]byte(nil), f.raw[from-f.first:]...)}
}

// Since is what there is to send to a peer that has been sent everything before cursor, which is 0 for a new connection, and the
// cursor after it. The messages are the replica's own, for the height that it is at and the one before. It does not
// wait: Check(len(raw) > 0) does.
func (r *Replica) Since(tx *stm.Tx, cursor uint64) (raw [][]byte, next uint64) {
	return r.own.Get(tx).since(cursor)
}

// Relayed is Since for the messages of others, with cursors of its own: for peers that do not hear all of them from their authors.
func (r *Replica) Relayed(tx *stm.Tx, cursor uint64) (raw [][]byte, next uint64) {
	return r.relayed.Get(tx).since(cursor)
}

// Open is Relayed without the height that is over: for peers that hear the authors, too, so that they know by now why it is.
func (r *Replica) Open(tx *stm.Tx, cursor uint64) (raw [][]byte, next uint64) {
	f := r.relayed.Get(tx)
	return f.since(max(cursor, f.begun))
}

func (f feed) since(cursor uint64) (raw [][]byte, next uint64) {
	next = f.first + uint64(len(f.raw))
	cursor = min(max(cursor, f.first), next)
	return f.raw[cursor-f.first : len(f.raw) : len(f.raw)], next
}

// decisions are the end of the chain: what is decided and applied, with the last few, which the store may not show yet.
type decisions struct {
	height Height
	recent []Decision // up to height, oldest first
}

// recentMax is more heights than a store is behind: the host waits for it when it is further.
const recentMax = 8

func (d decisions) add(x Decision) decisions {
	from := max(0, len(d.recent)-recentMax+1)
	return decisions{x.Height, append(append([]Decision(nil), d.recent[from:]...), x)}
}

// Height is the last height that is decided and applied.
func (r *Replica) Height(tx *stm.Tx) Height { return r.applied.Get(tx).height }

// Decision is a decision of the past, for a peer that is behind; false if [Replica.LoadDecision] fails.
func (r *Replica) Decision(ctx context.Context, h Height) (Decision, bool) {
	d, err := r.LoadDecision(ctx, h)
	return d, err == nil
}

// LoadDecision returns the decision of a height, or [ErrNotDecided], [ErrPruned] or the store's
// error. It also works after Run has ended. The caller must not modify the decision's bytes.
func (r *Replica) LoadDecision(ctx context.Context, h Height) (Decision, error) {
	applied := r.applied.Load(ctx)
	for _, d := range applied.recent {
		if d.Height == h {
			return d, nil
		}
	}
	d, err := r.storedDecision(h)
	if errors.Is(err, store.ErrFailed) { // Run may have nothing to write until the peer that asks has caught up
		return d, errors.Join(err, stm.Do(ctx, func(tx *stm.Tx) error { r.failed.Set(tx, err); return nil }))
	}
	if !errors.Is(err, store.ErrNotFound) {
		return d, err
	}
	last := applied.height
	if last == 0 { // Run may not have read the store yet
		t, _, err := r.loadTip(keyTip)
		if err != nil {
			return Decision{}, err
		}
		last = t.height
	}
	if h == 0 || h >= last { // the last decision is never pruned
		return Decision{}, fmt.Errorf("%w: asked for %d, the last is %d", ErrNotDecided, h, last)
	}
	return Decision{}, fmt.Errorf("%w: asked for %d, the last is %d and Keep is %d", ErrPruned, h, last, r.config.Keep)
}

func (r *Replica) storedDecision(h Height) (Decision, error) {
	b, err := r.config.Store.Get(decisionKey(h))
	if err != nil {
		return Decision{}, fmt.Errorf("tendermint: reading decision %d: %w", h, err)
	}
	return DecodeDecision(b)
}
