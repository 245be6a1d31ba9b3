package node

import (
	"context"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/internal/execution"
	"github.com/synodkit/synod/stm"
)

// errOmitted is why a transaction that no block takes has to leave a crowded pool.
var errOmitted = fmt.Errorf("%w: the ledger leaves this transaction out of blocks, and others need its room", mempool.ErrFull)

// omissions are the pending transactions that were ordered, and then left out of a derived block.
// They are proposed again only once Body would take them.
type omissions struct{ ids *stm.Var[map[chain.Hash]bool] }

// note adds entries, and forgets those that have left the pool.
func (o omissions) note(ctx context.Context, pool mempool.Snapshot[any, any], entries []mempool.Entry[any]) error {
	if len(entries) == 0 {
		return nil
	}
	_, ids := o.pending(ctx, pool)
	for _, e := range entries {
		ids[e.ID] = true
	}
	return o.set(ctx, ids)
}

// withheld returns those that b would still leave out, and forgets the others.
func (o omissions) withheld(ctx context.Context, b *execution.Builder) (map[chain.Hash]bool, error) {
	if len(o.ids.Load(ctx)) == 0 {
		return nil, nil
	}
	entries, ids := o.pending(ctx, b.Pool)
	for _, e := range b.Includable(entries) {
		delete(ids, e.ID)
	}
	return ids, o.set(ctx, ids)
}

func (o omissions) pending(ctx context.Context, pool mempool.Snapshot[any, any]) (entries []mempool.Entry[any], _ map[chain.Hash]bool) {
	known, ids := o.ids.Load(ctx), map[chain.Hash]bool{}
	for e := range pool.All() {
		if known[e.ID] {
			entries, ids[e.ID] = append(entries, e), true
		}
	}
	return entries, ids
}

func (o omissions) set(ctx context.Context, ids map[chain.Hash]bool) error {
	return stm.Do(ctx, func(tx *stm.Tx) error { o.ids.Set(tx, ids); return nil })
}

// crowding lists transactions that Body omitted from a crowded pool, after the block with a height.
type crowding struct {
	height  chain.BlockNo
	entries []mempool.Entry[any]
}

// excess returns by how much the pool is over a quarter full. One peer's share is a little larger.
func (pr *proposer) excess(pool mempool.Snapshot[any, any]) (count, size int) {
	limits := pr.pool.Limits()
	return pool.Len - limits.CountMax/4, pool.SizeBytes - limits.BytesMax/4
}

// findCrowding tries the stuck transactions, if the pool is crowded.
func (pr *proposer) findCrowding(b *execution.Builder, stuck []mempool.Entry[any]) crowding {
	if count, size := pr.excess(b.Pool); count <= 0 && size <= 0 {
		return crowding{}
	}
	return crowding{b.On.Tip.BlockNo, b.OmittedAlone(stuck)}
}

// evictOmitted rejects what Body omits again at a later height, until the pool has no excess. A single
// height proves nothing: a block that upgrades the ledger may take no transactions at all.
func (pr *proposer) evictOmitted(ctx context.Context, b *execution.Builder, stuck []mempool.Entry[any]) error {
	before := pr.crowding
	if pr.crowding = pr.findCrowding(b, stuck); len(before.entries) == 0 || before.height >= b.On.Tip.BlockNo {
		return nil
	}
	count, size := pr.excess(b.Pool)
	var rejected []mempool.Rejection
	for _, e := range slices.Backward(pr.findCrowding(b, before.entries).entries) {
		if count > 0 || size > 0 {
			rejected, count, size = append(rejected, mempool.Rejection{ID: e.ID, Err: errOmitted}), count-1, size-len(e.Raw)
		}
	}
	return pr.pool.Reject(ctx, rejected...)
}
