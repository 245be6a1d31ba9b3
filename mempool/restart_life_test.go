package mempool

import (
	"context"
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// storeImage is the store after one write, and the world just before the next.
type storeImage struct {
	store    *store.Memory
	durable  bool
	head     *treeBlock
	accepted map[chain.Hash]bool
}

// poolLife runs a pool through random events, and keeps an image of its store after each write.
type poolLife struct {
	*randomTree
	t      *testing.T
	ledger Ledger[*book, op]
	head   *treeBlock
	final  chain.BlockNo
	images []storeImage

	accepted map[chain.Hash]bool // Submit has succeeded
	excused  map[chain.Hash]bool // was once refused or in doubt, so the pool may give it up
}

// completeImage records the present in the last image, since a crash now would leave that store.
func (l *poolLife) completeImage() {
	last := l.lastImage()
	last.head, last.accepted = l.head, maps.Clone(l.accepted)
}

func (l *poolLife) lastImage() *storeImage { return &l.images[len(l.images)-1] }

// imagedStore is sometimes slow, and adds an image for each write.
type imagedStore struct {
	*store.Memory
	life *poolLife
}

func (s imagedStore) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	if s.life.oneIn(3) {
		if err := env.Sleep(ctx, time.Duration(s.life.rand.IntN(4000))*time.Microsecond); err != nil {
			return nil, err
		}
	}
	ticket, err := s.Memory.Apply(ctx, b, d)
	if err == nil {
		s.life.completeImage()
		s.life.images = append(s.life.images, storeImage{store: s.Reopen(), durable: d == store.Durable})
	}
	return ticket, err
}

// reach is how many blocks from the tip Config.BlockAt returns.
type reach int

const (
	reachNone    reach = 0
	reachPruned  reach = treeK + 2
	reachAll     reach = 1 << 20
	reachByIndex reach = -1 // the pool has an Index instead
)

// treeIndex knows the whole selected chain.
type treeIndex struct{ head *stm.Var[*treeBlock] }

func (x treeIndex) Lookup(tx *stm.Tx, id chain.Hash) (chain.Tip, error) {
	return x.head.Get(tx).ran[id], nil
}

func (treeIndex) Reached(*stm.Tx, chain.BlockNo) bool { return true }

func (l *poolLife) config(st store.Store, head *stm.Var[*treeBlock], r reach) Config[*book, op] {
	cfg := Config[*book, op]{Ledger: l.ledger, Store: st, K: treeK, Limits: Limits{CountMax: 64, HistoryMax: 8, QueueMax: 16}}
	cfg.Selection = func(tx *stm.Tx) (chain.Fragment, *book) { return head.Get(tx).fragment, head.Get(tx).state }
	cfg.Block = func(ctx context.Context, p chain.Point) (chain.Block, error) {
		b := l.blocks[p.Hash]
		rolledBack := head.Load(ctx).at(b.tip().BlockNo) != b
		if rolledBack && p.Hash[0] < 64 { // a quarter of those are gone
			return chain.Block{}, errNoBlock
		}
		return b.Block, nil
	}
	if r == reachByIndex {
		cfg.Index = treeIndex{head}
	}
	if r > 0 {
		cfg.BlockAt = func(ctx context.Context, n chain.BlockNo) (chain.Block, error) {
			b := head.Load(ctx)
			depth := int(b.tip().BlockNo) - int(n)
			if depth < 0 || depth >= int(r) {
				return chain.Block{}, errNoBlock
			}
			return b.back(depth).Block, nil
		}
	}
	return cfg
}

// withOpenPool stops the pool as soon as f has returned, whatever it is doing.
func (l *poolLife) withOpenPool(ctx context.Context, cfg Config[*book, op], f func(context.Context, *registry.Scope, *testPool)) {
	require.NoError(l.t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		pool, err := Open(ctx, s, cfg)
		if err == nil {
			f(ctx, s, pool)
			s.Stop()
		}
		return err
	}))
}

// incarnation is one run of the pool of a poolLife.
type incarnation struct {
	*poolLife
	scope    *registry.Scope
	pool     *testPool
	selected *stm.Var[*treeBlock]
	reach    reach
}

// live opens the pool on the last image, and stops it after some events.
func (l *poolLife) live(ctx context.Context, r reach) {
	selected := stm.NewVar(l.head)
	cfg := l.config(imagedStore{l.lastImage().store.Reopen(), l}, selected, r)
	cfg.Tracer = func(ctx context.Context, e Event) {
		if e.Stage == Refused {
			l.excused[e.ID] = true
		}
		if e.Stage == Unknown && l.oneIn(2) { // lets the journal write in the middle of a move
			_ = env.Sleep(ctx, 5*time.Millisecond)
		}
	}
	l.withOpenPool(ctx, cfg, func(ctx context.Context, s *registry.Scope, pool *testPool) {
		in := incarnation{l, s, pool, selected, r}
		for range 4 + l.rand.IntN(20) {
			in.randomEvent(ctx)
			if l.oneIn(2) {
				require.NoError(l.t, env.Sleep(ctx, time.Duration(l.rand.IntN(2000))*time.Microsecond))
			}
			in.excuseDoubts(ctx)
		}
	})
	l.completeImage()
}

func (in incarnation) randomEvent(ctx context.Context) {
	switch n := in.rand.IntN(20); {
	case n < 2:
		in.submit(in.recentOp(in.head.state))
	case n < 8:
		in.submit(in.newOp(in.head.state))
	case n < 9 && in.oneIn(3):
		require.NoError(in.t, in.pool.Reject(ctx, Rejection{ID: in.recentOp(in.head.state).id(), Err: errors.New("rejected")}))
	case n < 10:
		_ = in.pool.Lane("peer").Offer(ctx, in.newOp(in.head.state).raw()) // many are refused
	case n < 13:
		in.choose(ctx, in.child(in.head))
	case n < 16:
		in.choose(ctx, in.fork(in.head))
	case n < 17:
		in.choose(ctx, in.leap(in.head))
	default:
		require.NoError(in.t, env.Sleep(ctx, 200*time.Millisecond))
		doubted := in.judge(ctx, "while it runs", in.pool, in.accepted)
		if in.reach != reachByIndex {
			in.judgeRestartAtRest(ctx, doubted)
		}
	}
}

// submit does not wait for the result, so that the next events overlap with the journal's write.
func (in incarnation) submit(o op) {
	in.scope.Go("submit", func(ctx context.Context) error {
		_, err := in.pool.Submit(ctx, o.raw())
		if err == nil && in.reach != reachByIndex { // with an Index, success promises no journal entry
			in.accepted[o.id()] = true
		}
		return nil
	})
}

// choose selects a chain, unless that would roll back a final block.
func (in incarnation) choose(ctx context.Context, next *treeBlock) {
	if next.at(in.final) == in.head.at(in.final) {
		in.moveHead(next)
		in.selected.Store(ctx, next)
	}
}

func (l *poolLife) moveHead(next *treeBlock) {
	l.head, l.final = next, max(l.final, next.fragment.Anchor().BlockNo)
}

// excuseDoubts asks the pool, since a doubt has no event.
func (in incarnation) excuseDoubts(ctx context.Context) {
	ops := in.ops
	for i, status := range query(ctx, func(tx *stm.Tx) []Status { return statusesOf(tx, in.pool, ops) }) {
		if errors.Is(status.Err, ErrUnsure) {
			in.excused[ops[i].id()] = true
		}
	}
}

func statusesOf(tx *stm.Tx, pool *testPool, ops []op) (all []Status) {
	for _, o := range ops {
		all = append(all, pool.Status(tx, o.id()))
	}
	return all
}
