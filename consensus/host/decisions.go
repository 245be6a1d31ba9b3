package host

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/store"
)

const (
	// decisionBytesMax bounds an encoded decision, which is written in one batch.
	decisionBytesMax = store.BatchBytesMax - 1<<20
	// recentMax is how many decisions stay in memory. The host waits for a store that is further behind.
	recentMax = 8
)

// decidedRange is the applied part of the decision log. It is immutable.
type decidedRange struct {
	first, last uint64
	recent      []*decision // up to last, oldest first
}

func (r decidedRange) find(height uint64) *decision {
	for _, d := range r.recent {
		if d.Height == height {
			return d
		}
	}
	return nil
}

// decisionLog is the host's record of what it has stored.
type decisionLog struct {
	decidedRange
	writes     [recentMax]*store.Ticket // of the recent decisions, by height modulo recentMax
	snapshotAt uint64                   // 0 if there is no snapshot
	parts      [][]byte                 // the keys of the stored snapshot parts
}

func (r *replica) archive() (Archive, bool) {
	a, ok := r.config.App.(Archive)
	return a, ok && !r.traits.Merges
}

func (r *replica) proofOf(d *decision) []byte {
	if r.traits.Merges {
		return d.raw
	}
	return slices.Clip(d.raw[:len(d.raw)-len(d.bodies[0].Payload)])
}

// storeDecision queues a decision before the application sees it. An application that writes to the
// same store is thus never ahead of the log.
func (h *runner) storeDecision(ctx context.Context, d *decision) error {
	b := new(store.Batch)
	if _, ok := h.archive(); ok {
		b.Put(h.keys.key(proofKeys, d.Height), h.proofOf(d))
	} else {
		b.PutShared(h.keys.key(decisionKeys, d.Height), d.raw)
	}
	_, err := h.config.Store.Apply(ctx, b, store.Queued)
	return err
}

// storeTip records that d is applied. It prunes decisions older than Keep, but none that a restart
// would replay: the last snapshot may have been taken under other options.
func (h *runner) storeTip(ctx context.Context, d *decision) error {
	raw, err := h.tip.bytes()
	if err != nil {
		return err
	}
	b, l := new(store.Batch), &h.history
	b.PutShared(h.keys.key(tipKey), raw)
	h.storeDigests(b)
	for ; b.Len() < deletesMax && l.first <= l.snapshotAt && d.Height-l.first >= uint64(h.config.Keep); l.first++ {
		b.Delete(h.keys.key(decisionKeys, l.first))
		b.Delete(h.keys.key(proofKeys, l.first))
	}
	write := &l.writes[d.Height%recentMax]
	if *write != nil { // that decision is about to leave memory, so the store must show it
		if err := (*write).Wait(ctx); err != nil {
			return err
		}
	}
	l.last, l.recent = d.Height, append(slices.Clone(l.recent[max(0, len(l.recent)-recentMax+1):]), d)
	*write, err = h.config.Store.Apply(ctx, b, store.Visible)
	return err
}

func (r *replica) Decision(ctx context.Context, height uint64) ([]byte, error) {
	if r.family == nil {
		return nil, fmt.Errorf("%w: %s", ErrUnprovable, r.name)
	}
	decided := r.gossip.decided.Load(ctx)
	if d := decided.find(height); d != nil {
		return d.raw, nil
	}
	raw, err := r.storedDecision(ctx, height)
	if errors.Is(err, store.ErrFailed) { // Run may have nothing to write until the peer that asks has caught up
		return nil, errors.Join(err, setVar(ctx, r.gossip.failed, err))
	}
	if !errors.Is(err, store.ErrNotFound) {
		return raw, err
	}
	if decided.last == 0 { // Run may not have read the store yet
		t, _, err := r.loadTip(tipKey)
		if err != nil {
			return nil, err
		}
		decided.last = t.height
	}
	if height == 0 || height >= decided.last { // the last decision is never pruned
		return nil, fmt.Errorf("%w: asked for %d, the last is %d", ErrNotDecided, height, decided.last)
	}
	return nil, fmt.Errorf("%w: asked for %d, the log holds %d to %d", ErrPruned, height, decided.first, decided.last)
}

func (r *replica) Proof(ctx context.Context, height uint64) ([]byte, error) {
	if _, ok := r.archive(); ok && r.family != nil {
		if proof, err := r.config.Store.Get(keyspace(r.name).key(proofKeys, height)); err == nil {
			return proof, nil
		}
	}
	raw, err := r.Decision(ctx, height)
	if err != nil {
		return nil, err
	}
	d, err := r.family.decodeDecision(raw)
	if err != nil {
		return nil, err
	}
	return r.proofOf(d), nil
}

func (r *replica) storedDecision(ctx context.Context, height uint64) ([]byte, error) {
	keys := keyspace(r.name)
	raw, err := r.config.Store.Get(keys.key(decisionKeys, height))
	if archive, ok := r.archive(); ok && errors.Is(err, store.ErrNotFound) {
		if raw, err = r.config.Store.Get(keys.key(proofKeys, height)); err == nil {
			var payload []byte
			if payload, err = archive.Payload(ctx, height); err == nil && payload == nil {
				err = fmt.Errorf("the application's payload: %w", store.ErrNotFound)
			}
			raw = append(raw, payload...)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%s: reading decision %d: %w", r.name, height, err)
	}
	return raw, nil
}

func (h *runner) loadDecision(ctx context.Context, height uint64) (*decision, error) {
	raw, err := h.storedDecision(ctx, height)
	if err != nil {
		return nil, err
	}
	return h.family.decodeDecision(raw)
}

// loadHistory reads the ends of the decision log, and a decision that a crash kept from being applied.
func (h *runner) loadHistory(ctx context.Context) (err error) {
	l := &h.history
	l.first, l.last = h.tip.height+1, h.tip.height
	for _, section := range []string{decisionKeys, proofKeys} {
		h.config.Store.Scan(h.keys.section(section))(func(e store.Entry, failure error) bool {
			if err = failure; err == nil {
				l.first = min(l.first, lastNumber(e.Key))
			}
			return false
		})
		if err != nil {
			return err
		}
	}
	if omitted := h.traits.Merges && l.first > l.last; l.last > 0 && !omitted { // see Checkpoint
		d, err := h.loadDecision(ctx, l.last)
		if err != nil {
			return err
		}
		l.recent = []*decision{d}
	}
	if h.next, err = h.loadDecision(ctx, l.last+1); errors.Is(err, store.ErrNotFound) {
		return nil
	}
	return err
}
