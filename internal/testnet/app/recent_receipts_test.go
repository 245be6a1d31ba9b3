package app

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/loadcache"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/stm"
)

const (
	countedReads     = 10_000 // more than any test makes, so that no block is pruned
	countedTip       = 10
	receiptsPerBlock = 100
)

// countingNode counts the work of finding receipts. The reason of each receipt names its block and transaction.
type countingNode struct {
	*Node
	chain             *pruningChain
	decoded, searched int
}

func countedReceipt(b chain.Block, id chain.Hash) spec.Receipt {
	return spec.Receipt{Reason: fmt.Sprint(b.Header.Hash(), id)}
}

func newCountingNode() *countingNode {
	n := &countingNode{Node: newPruningNode(countedReads)}
	n.chain = n.Chain.(*pruningChain)
	n.app.receipt = func(b chain.Block, id chain.Hash) (spec.Receipt, error) {
		n.searched++
		return countedReceipt(b, id), nil
	}
	n.app.results = func(b chain.Block) (all spec.Results, _ error) {
		n.decoded++
		for i := range byte(receiptsPerBlock) {
			all.Transactions = append(all.Transactions, chain.Hash{i})
			all.Receipts = append(all.Receipts, countedReceipt(b, chain.Hash{i}))
		}
		return all, nil
	}
	return n
}

// askAll asks a node for each receipt of a block, and checks it.
func (n *countingNode) askAll(t *testing.T, asked *Node, height uint64) {
	h := n.chain.headers[height-1]
	for i := range byte(receiptsPerBlock) {
		got, err := asked.Result(t.Context(), api.Tx{Hash: chain.Hash{i}, Block: &api.Place{Height: height, Slot: height, Hash: h.Hash()}})
		require.NoError(t, err)
		require.Equal(t, countedReceipt(chain.Block{Header: h}, chain.Hash{i}).Reason, got.Reason)
	}
}

func TestNewBlockIsReadAndDecodedOnceForAllReceipts(t *testing.T) {
	n := newCountingNode()
	for _, port := range []*Node{n.Node, n.Public()} {
		for age := range uint64(recentBlocks) {
			n.askAll(t, port, countedTip-age)
		}
	}
	require.Equal(t, recentBlocks, countedReads-n.chain.readsLeft)
	require.Equal(t, recentBlocks, n.decoded)
	require.Zero(t, n.searched)
}

func TestOlderBlockIsNeitherDecodedNorHeld(t *testing.T) {
	n := newCountingNode()
	for height := uint64(1); height <= countedTip-recentBlocks; height++ {
		n.askAll(t, n.Public(), height)
	}
	require.Zero(t, n.decoded)
	require.Zero(t, stm.Peek(t.Context(), n.receipts.(*loadcache.Cache[chain.Hash, blockReceipts]).Len))
}

func TestReplacedBlockHasItsOwnReceiptsAndTheCacheIsBounded(t *testing.T) {
	n := newCountingNode()
	for fork := range byte(2 * recentBlocks) {
		n.chain.headers[countedTip-1] = chain.NewHeader(chain.Fields{Slot: countedTip, BlockNo: countedTip, Prev: chain.Hash{fork}}, nil)
		n.askAll(t, n.Node, countedTip)
	}
	require.Equal(t, recentBlocks, stm.Peek(t.Context(), n.receipts.(*loadcache.Cache[chain.Hash, blockReceipts]).Len))
}

func TestNewBlockIsSearchedIfItsResultsFail(t *testing.T) {
	n := newCountingNode()
	n.app.results = func(chain.Block) (spec.Results, error) { return spec.Results{}, errors.New("none") }
	n.askAll(t, n.Node, countedTip)
	require.Equal(t, receiptsPerBlock, n.searched)
}

func TestRepeatedTransactionHasItsFirstReceipt(t *testing.T) {
	n := newCountingNode()
	n.app.results = func(chain.Block) (spec.Results, error) {
		return spec.Results{Transactions: []chain.Hash{{1}, {1}}, Receipts: []spec.Receipt{{Reason: "first"}, {Reason: "second"}}}, nil
	}
	got, err := n.Result(t.Context(), api.Tx{Hash: chain.Hash{1}, Block: &api.Place{Height: countedTip, Slot: countedTip}})
	require.NoError(t, err)
	require.Equal(t, "first", got.Reason)
}
