package mempool

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// A pool lives through random submissions, replacements, forks, long moves and restarts. A second pool
// is then opened on the store as it was after each write, on the same chain and on others. No pool may
// call a transaction refused that is on its chain, lose one that it has accepted, or doubt one without need.
func TestProgressSurvivesACrashAfterEveryWrite(t *testing.T) {
	queueing := sequenced{fail: func() error { return nil }}
	ledgers := []Ledger[*book, op]{queueing, queueing, onlyLedger{queueing}, bank{}}
	for seed := range long.Seeds(long.Width(8, 40), 2000) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			tree := newRandomTree(seed)
			l := &poolLife{
				randomTree: tree, t: t, ledger: ledgers[seed%4], head: tree.root, images: []storeImage{{store: store.NewMemory()}},
				accepted: map[chain.Hash]bool{}, excused: map[chain.Hash]bool{},
			}
			require.NoError(t, sim.Run(seed, func(ctx context.Context) error {
				for range 4 {
					l.liveAndCrash(ctx)
				}
				return nil
			}, sim.StepsMax(5_000_000)).Err)
		})
	}
}

// onlyLedger hides the optional methods of a ledger, so the pool has no queue for an early nonce.
type onlyLedger struct{ Ledger[*book, op] }

// minimumPrice is a later release, which no longer parses the cheap transactions.
type minimumPrice struct{ Ledger[*book, op] }

func (l minimumPrice) Parse(raw []byte) (op, error) {
	o, err := l.Ledger.Parse(raw)
	if o.Price < 8 {
		return o, errors.New("the price is too low")
	}
	return o, err
}

func (l *poolLife) randomReach(among ...reach) reach { return among[l.rand.IntN(len(among))] }

func (l *poolLife) liveAndCrash(ctx context.Context) {
	from := len(l.images) - 1
	l.live(ctx, l.randomReach(reachNone, reachNone, reachNone, reachPruned, reachAll, reachAll, reachByIndex))
	ops := len(l.ops)
	for i := from; i < len(l.images); i++ {
		l.judgeImage(ctx, i, l.images[max(from, i-1-l.rand.IntN(3))].head)
	}
	l.ops = l.ops[:ops] // the others exist only on the chains of those trials

	for len(l.images) > from+1 && !l.lastImage().durable && l.oneIn(2) { // a power loss
		l.images = l.images[:len(l.images)-1]
	}
	if l.oneIn(6) {
		l.lastImage().store = withoutProgress(ctx, l.lastImage().store)
	}
	if l.oneIn(3) { // the chain grows while the pool is closed
		l.moveHead(l.extend(l.head, 1+l.rand.IntN(2*treeK)))
	}
}

// withoutProgress returns a copy of a store with only what v0.6.0 writes.
func withoutProgress(ctx context.Context, m *store.Memory) *store.Memory {
	const prefix = "mempool-progress/"
	m, batch := m.Reopen(), new(store.Batch)
	for e := range m.Scan([]byte(prefix), end(prefix)) {
		batch.Delete(e.Key)
	}
	mustSucceed(m.Apply(ctx, batch, store.Durable))
	return m
}

// judgeImage opens pools on one image, with the chains that a node may have after a crash there.
func (l *poolLife) judgeImage(ctx context.Context, nth int, earlier *treeBlock) {
	image := l.images[nth]
	for _, trial := range []struct {
		name     string
		head     *treeBlock
		store    *store.Memory
		accepted map[chain.Hash]bool // nil if the chain has lost blocks, perhaps final ones
	}{
		{"the same chain", image.head, image.store, image.accepted},
		{"a fork", l.fork(image.head), image.store, image.accepted},
		{"a leap", l.leap(image.head), image.store, image.accepted},
		{"K more blocks", l.extend(image.head, treeK), image.store, image.accepted},
		{"a shorter chain", image.head.back(1 + l.rand.IntN(2*treeK)), image.store, nil},
		{"a fork from an earlier tip", l.extend(earlier, treeK), image.store, nil},
		{"no stored progress", image.head, withoutProgress(ctx, image.store), image.accepted},
	} {
		r := l.randomReach(reachNone, reachNone, reachPruned, reachAll)
		cfg := l.config(trial.store.Reopen(), stm.NewVar(trial.head), r)
		strict := l.oneIn(5)
		if strict {
			cfg.Ledger, trial.accepted = minimumPrice{cfg.Ledger}, nil
		}
		where := fmt.Sprintf("after write %d, with %s and a reach of %d", nth, trial.name, r)
		l.withOpenPool(ctx, cfg, func(ctx context.Context, _ *registry.Scope, pool *testPool) {
			doubted := l.judge(ctx, where, pool, trial.accepted)
			if r != reachAll {
				return
			}
			for _, o := range doubted { // it has read every block, but may have no room to remember an unparsed entry's
				_, ran := trial.head.ran[o.id()]
				require.True(l.t, ran && strict, "%s: %v is in doubt", where, o)
			}
		})
	}
}

// judgeRestartAtRest requires that a restart adds no doubt about a transaction that has not run.
func (l *poolLife) judgeRestartAtRest(ctx context.Context, doubted []op) {
	cfg := l.config(l.lastImage().store.Reopen(), stm.NewVar(l.head), reachNone)
	l.withOpenPool(ctx, cfg, func(ctx context.Context, _ *registry.Scope, pool *testPool) {
		for _, o := range l.judge(ctx, "after a restart at rest", pool, l.accepted) {
			if _, ran := l.head.ran[o.id()]; !ran {
				require.Contains(l.t, doubted, o, "a restart at rest has put it in doubt")
			}
		}
	})
}

// judge compares a pool at rest with its chain, and returns the transactions that it doubts.
func (l *poolLife) judge(ctx context.Context, where string, pool *testPool, accepted map[chain.Hash]bool) (doubted []op) {
	pending, size := query(ctx, pool.Snapshot), 0
	for e := range pending.All() {
		size += len(e.Raw)
	}
	require.Equal(l.t, size, query(ctx, pool.Stats).SizeBytes, where)

	head := l.blocks[pending.Tip.Point.Hash]
	for i, status := range query(ctx, func(tx *stm.Tx) []Status { return statusesOf(tx, pool, l.ops) }) {
		o, id := l.ops[i], l.ops[i].id()
		at, ran := head.ran[id]
		switch {
		case errors.Is(status.Err, ErrUnsure):
			doubted = append(doubted, o)
		case status.Stage == Included:
			require.Equal(l.t, at, status.At, "%s: the block of %v", where, o)
		case ran:
			require.Equal(l.t, Unknown, status.Stage, "%s: %v has run at %v: %v", where, o, at, status.Err)
		case status.Stage == Unknown && accepted[id] && !l.excused[id]:
			_, refusal := l.ledger.Check(head.state, o)
			journaled := query(ctx, func(tx *stm.Tx) bool { return pool.Journaled(tx, id) })
			require.True(l.t, journaled || refusal != nil, "%s: %v was accepted and is valid, but is lost", where, o)
		}
	}
	return doubted
}
