package host

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func (r *replica) Decision(ctx context.Context, height uint64) ([]byte, error) {
	if r.family == nil {
		return nil, fmt.Errorf("%w: %s", ErrUnprovable, r.name)
	}
	decided := r.gossip.decided.Load(ctx)
	if d := decided.Find(height); d != nil {
		return d.Raw, nil
	}
	raw, err := r.stored.Read(ctx, height)
	if errors.Is(err, store.ErrFailed) { // Run may have nothing to write until the peer that asks has caught up
		r.gossip.failed.Store(ctx, err)
		return nil, err
	}
	if !errors.Is(err, store.ErrNotFound) {
		return raw, err
	}
	if decided.First <= height && height < decided.Last { // an Archive may have pruned it
		decided.First = r.stopOffering(ctx, height)
	}
	if decided.Last == 0 { // Run may not have read the store yet
		t, _, err := loadTip(r.stored.Space, r.config.Cluster, records.Tip)
		if err != nil {
			return nil, err
		}
		decided.Last = t.Height
	}
	if height == 0 || height >= decided.Last { // the last decision is never pruned
		return nil, fmt.Errorf("%w: asked for %d, the last is %d", ErrNotDecided, height, decided.Last)
	}
	return nil, fmt.Errorf("%w: asked for %d, the log holds %d to %d", ErrPruned, height, decided.First, decided.Last)
}

// stopOffering takes the heights up to one that cannot be read out of Heights, and returns the first that
// remains. A peer that needs them would otherwise ask again for ever, and never fetch a snapshot.
func (r *replica) stopOffering(ctx context.Context, height uint64) (first uint64) {
	stm.Commit(ctx, func(tx *stm.Tx) {
		if first = r.gossip.offered(tx).First; first <= height {
			first = height + 1
			r.gossip.archived.Set(tx, first)
		}
	})
	return first
}

func (r *replica) Proof(ctx context.Context, height uint64) ([]byte, error) {
	space := r.stored.Space
	if r.stored.Archive != nil {
		if proof, err := space.Get(space.Key(records.Proofs, height)); err == nil {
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
	return r.family.shape.proof(d), nil
}

func loadTip(space records.Space, cluster chain.Hash, name string) (decisions.Tip, bool, error) {
	t, found, err := decisions.ReadTip(space, space.Key(name))
	if found && t.Cluster != cluster {
		err = fmt.Errorf("%w: Cluster is %v, the store is of %v", ErrConfig, cluster, t.Cluster)
	}
	return t, found, err
}
