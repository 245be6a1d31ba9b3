package blockstore

import (
	"bytes"
	"errors"
	"fmt"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"

	"github.com/synodkit/synod/store"
)

// ResultAt returns the result of a transaction by its position, or store.ErrNotFound.
func (bs Store) ResultAt(height, index int64) (result pb.ExecTxResult, _ error) {
	raw, err := bs.Get(KeyOf(resultKeys, height, index))
	if err == nil {
		err = result.Unmarshal(raw)
	}
	return result, err
}

// BlockResponseAt returns a block's results without those of its transactions.
func (bs Store) BlockResponseAt(height int64) (response pb.FinalizeBlockResponse, _ error) {
	raw, err := bs.Get(KeyOf(ResponseKeys, height))
	if err := errors.Join(err, response.Unmarshal(raw)); err != nil {
		return response, fmt.Errorf("block %d: %w", height, err)
	}
	return response, nil
}

// ResponseAt returns all results of a block.
func (bs Store) ResponseAt(height int64) (*pb.FinalizeBlockResponse, error) {
	var txResults []*pb.ExecTxResult
	for e, err := range bs.Scan(KeyOf(resultKeys, height), KeyOf(resultKeys, height+1)) {
		result := new(pb.ExecTxResult)
		if err := errors.Join(err, result.Unmarshal(e.Value)); err != nil {
			return nil, err
		}
		txResults = append(txResults, result)
	}
	response, err := bs.BlockResponseAt(height) // last, so that it fails if the results were pruned
	response.TxResults = txResults
	return &response, err
}

// PositionOf returns the last success of a transaction, or else its last failure, or store.ErrNotFound.
func (bs Store) PositionOf(hash TxHash) (TxPosition, error) {
	return Load[TxPosition](bs, txKey(hash))
}

// ResultIn returns the result of a transaction in one block, or store.ErrNotFound.
func (bs Store) ResultIn(height int64, tx []byte) (result pb.ExecTxResult, _ error) {
	b, _, _, err := bs.BlockAt(height)
	if err != nil {
		return result, err
	}
	for i := range b.Txs {
		if bytes.Equal(b.Txs[i], tx) {
			raw, err := bs.Get(KeyOf(resultKeys, height, int64(i)))
			if err == nil {
				err = result.Unmarshal(raw)
			}
			return result, err
		}
	}
	return result, store.ErrNotFound
}
