package app

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// backloggedPool accepts everything, and reports a fixed backlog.
type backloggedPool struct {
	pool
	bytes, submitted int
}

func (p *backloggedPool) Stats(*stm.Tx) mempool.Stats { return mempool.Stats{SizeBytes: p.bytes} }

func (p *backloggedPool) Has(*stm.Tx, chain.Hash) bool { return p.submitted > 0 }

// emptyChain includes no transaction.
type emptyChain struct{ Core }

func (emptyChain) TxStatus(*stm.Tx, chain.Hash) node.TxStatus { return node.TxStatus{} }

func (emptyChain) Tip(*stm.Tx) chain.Tip { return chain.Tip{} }

func (p *backloggedPool) SubmitBatch(_ context.Context, raws [][]byte) []mempool.Receipt {
	p.submitted += len(raws)
	return make([]mempool.Receipt, len(raws))
}

func TestBatchesWaitAndAreRefusedUnderOverload(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		p, batch := &backloggedPool{bytes: 101}, [][]byte{{1}, {2}}
		n := &Node{Core: emptyChain{}, pool: p, lane: heldLane{}, blockBytes: 100, batches: gate.NewSemaphore(batchesMax)}
		for range batchesMax + 1 { // a refusal must return its permit
			began := env.Now(ctx)
			assert.ErrorIs(t, n.SubmitBatch(ctx, batch)[1], mempool.ErrFull)
			assert.GreaterOrEqual(t, env.Since(ctx, began), batchWait)
		}
		p.bytes = 100
		assert.Equal(t, []error{nil, nil}, n.SubmitBatch(ctx, batch))

		assert.NoError(t, n.batches.Acquire(ctx, batchesMax))
		assert.ErrorContains(t, n.SubmitBatch(ctx, batch)[1], "under way")
		assert.Equal(t, len(batch), p.submitted)
		assert.NoError(t, n.Public().batches.Acquire(ctx, batchesMax), "the public has its own places")

		p.bytes = 1000
		n.lane = heldLane{bytes: 900}
		assert.NoError(t, n.awaitShortBacklog(ctx, env.Now(ctx)))
		assert.Equal(t, []error{nil, nil}, n.Public().SubmitBatch(ctx, batch), "the lane decides, by fee")
		return nil
	}).Err)
}

// quickChain includes the first submission in block 1 at once, and its pool then forgets it.
type quickChain struct {
	Core
	pool forgetfulPool
}

type forgetfulPool struct{ backloggedPool }

func (*forgetfulPool) Has(*stm.Tx, chain.Hash) bool { return false }

func (c *quickChain) Tip(*stm.Tx) chain.Tip {
	return chain.Tip{BlockNo: chain.BlockNo(c.pool.submitted)}
}

func (c *quickChain) TxStatus(*stm.Tx, chain.Hash) (s node.TxStatus) {
	s.Stage, s.At.BlockNo = mempool.Included, 1
	return s
}

func TestOnlyARetryIsRefusedAsIncluded(t *testing.T) {
	c := new(quickChain)
	n := &Node{Core: c, pool: &c.pool}
	_, err := n.Submit(t.Context(), []byte{1})
	require.NoError(t, err)
	_, err = n.Submit(t.Context(), []byte{1})
	require.ErrorAs(t, err, new(*api.IncludedError))
}

// heldLane holds so many bytes, and accepts everything.
type heldLane struct{ bytes int }

func (heldLane) VerifyBatch([][]byte) {}

func (heldLane) Offer(context.Context, []byte) error { return nil }

func (l heldLane) Held(*stm.Tx) (count, bytes int) { return 0, l.bytes }
