package app

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/node/testnet/spec"
)

func TestLedgerWithOnlyReceiptListsOutcomes(t *testing.T) {
	n := newPruningNode(100)
	n.transactions = func(chain.Block) ([][]byte, error) { return [][]byte{{1}, {2}}, nil }
	n.app.receipt = func(_ chain.Block, tx chain.Hash) (spec.Receipt, error) {
		if tx == chain.HashOf([]byte{2}) {
			return spec.Receipt{}, errors.New("none")
		}
		return spec.Receipt{Failure: "refused", Reason: string(make([]byte, pageBytesMax/15))}, nil // six times that in JSON
	}
	page, err := n.BlockPage(t.Context(), 1, 10)
	require.NoError(t, err)
	require.Equal(t, 3, len(page), "receipts count towards a page")
	require.Equal(t, "refused", page[0].Transfers[0].Receipt.Failure)
	require.Equal(t, "unknown", page[0].Transfers[1].Receipt.Failure)
}

func TestLedgerWithOnlyResultsHasReceipts(t *testing.T) {
	n := newPruningNode(100)
	n.app = &App{results: func(chain.Block) (spec.Results, error) {
		return spec.Results{Transactions: []chain.Hash{{1}, {2}}, Receipts: []spec.Receipt{{}, {Failure: "refused"}}}, nil
	}}
	receipt, err := n.Result(t.Context(), api.Tx{Hash: chain.Hash{2}, Block: &api.Place{Height: 1, Slot: 1}})
	require.NoError(t, err)
	require.Equal(t, "refused", receipt.Failure)
	_, err = n.Blocks(t.Context(), 1, 1)
	require.ErrorContains(t, err, "0 transactions, but the ledger gives 2 receipts")
}

// changeEveryThird announces one validator, whose weight is the height, in every third block up to 30.
type changeEveryThird struct{ light.Source }

func (changeEveryThird) Transition(_ context.Context, after chain.BlockNo) (light.Certificate, error) {
	height := after/3*3 + 3
	if height > 30 {
		return light.Certificate{}, light.ErrNotFound
	}
	block := chain.Block{Header: chain.NewHeader(chain.Fields{BlockNo: height}, nil)}
	return light.Certificate{Block: block, Next: []ledger.Validator{{Weight: uint64(height)}}}, nil
}

func TestSignersAreAmongTheValidatorsOfTheirHeight(t *testing.T) {
	for height := chain.BlockNo(1); height < 70; height++ {
		validators, err := validatorsOf(t.Context(), changeEveryThird{}, chain.Genesis{Keys: [][]byte{make([]byte, 32)}}, height)
		require.NoError(t, err)
		require.EqualValues(t, max(1, min(30, (height-1)/3*3)), validators[0].Weight, height)
	}
}
