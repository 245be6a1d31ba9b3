package app

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/stm"
)

const firstKept = 6

// pruningChain begins to delete the blocks below firstKept after some reads. Its Base has not moved yet.
type pruningChain struct {
	states
	headers   []*chain.Header // the height is the slot, and the index plus one
	readsLeft int
}

func newPruningNode(reads int) *Node {
	c, prev := &pruningChain{readsLeft: reads}, chain.Hash{}
	for height := chain.BlockNo(1); height <= 10; height++ {
		h := chain.NewHeader(chain.Fields{Slot: chain.Slot(height), BlockNo: height, Prev: prev}, nil)
		c.headers, prev = append(c.headers, h), h.Hash()
	}
	app := &App{receipt: func(chain.Block, chain.Hash) (spec.Receipt, error) { return spec.Receipt{}, nil }}
	return &Node{
		Chain: c, states: c, searched: new(stm.Var[[]chain.Tip]), receipts: newReceiptCache(), app: app,
		transactions: func(chain.Block) ([][]byte, error) { return nil, nil },
	}
}

func (c *pruningChain) fragment(*stm.Tx) chain.Fragment { return chain.NewFragment(c.headers[9].Tip()) }

func (c *pruningChain) Base(*stm.Tx) chain.Tip { return c.headers[0].Tip() }

func (c *pruningChain) At(_ context.Context, height chain.BlockNo) (*chain.Header, error) {
	if c.readsLeft--; c.readsLeft < 0 && height < firstKept || int(height) > len(c.headers) {
		return nil, chainsel.ErrNotFound
	}
	return c.headers[height-1], nil
}

func (c *pruningChain) Block(ctx context.Context, at chain.Point) (chain.Block, error) {
	h, err := c.At(ctx, chain.BlockNo(at.Slot))
	return chain.Block{Header: h}, err
}

func TestListsAreWholeAndLinkedWhileBlocksArePruned(t *testing.T) {
	const limit = 3
	for reads := range 2 * limit {
		n := newPruningNode(reads)
		blocks, err := n.BlockHashes(t.Context(), 1, limit)
		require.NoError(t, err, "after %d reads", reads)
		require.Len(t, blocks, limit, "after %d reads", reads)
		require.Equal(t, []uint64{firstKept, firstKept + 2}, []uint64{blocks[0].Height, blocks[2].Height}, "after %d reads", reads)
	}
	for reads := range limit {
		n := newPruningNode(reads)
		headers, err := n.Headers(t.Context(), 1, limit)
		require.NoError(t, err, "after %d reads", reads)
		require.Len(t, headers, limit, "after %d reads", reads)
		require.Equal(t, []uint64{firstKept, firstKept + 2}, []uint64{headers[0].Height, headers[2].Height}, "after %d reads", reads)
	}
}

func TestATransactionInABlockThatIsBeingPrunedHasNoReceipt(t *testing.T) {
	n := newPruningNode(0)
	at := func(height uint64) api.Tx { return api.Tx{Block: &api.Place{Height: height, Slot: height}} }
	receipt, err := n.Result(t.Context(), at(firstKept-1))
	require.NoError(t, err)
	require.Nil(t, receipt)

	receipt, err = n.Result(t.Context(), at(firstKept))
	require.NoError(t, err)
	require.NotNil(t, receipt)

	_, err = n.Result(t.Context(), at(11))
	require.ErrorIs(t, err, chainsel.ErrNotFound, "a rollback is not pruning")
}
