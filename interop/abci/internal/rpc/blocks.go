package rpc

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	cometbytes "github.com/cometbft/cometbft/libs/bytes"
	results "github.com/cometbft/cometbft/rpc/core/types"
	jsonrpc "github.com/cometbft/cometbft/rpc/jsonrpc/types"
	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const (
	blockMetasMax = 20
	executionWait = 2 * time.Second // short, since the application itself may be the client
)

// executingError refuses a request that needs the block which the application is executing. A relayer
// can learn that height from the application before the node has it, and does not ask twice.
type executingError struct {
	error
	view   *blockstore.View
	height int64
}

// await reports whether the block is committed soon.
func (e *executingError) await(ctx context.Context) bool {
	until := env.Now(ctx).Add(executionWait)
	committed, err := stm.Query(ctx, func(tx *stm.Tx) bool {
		committed := e.view.State(tx).Height >= e.height
		tx.Check(committed || env.Reached(tx, until))
		return committed
	})
	return err == nil && committed // the wait fails if the client has left
}

// height checks a requested height. The default and the limit are ahead blocks beyond the last.
func (r *Server) height(c *jsonrpc.Context, requested *int64, ahead int64) (int64, error) {
	first, last := r.Genesis.Request.InitialHeight, r.View.Load(c.Context()).Height+ahead
	height := *cmp.Or(requested, &last)
	if first <= height && height <= last {
		return height, nil
	}
	err := fmt.Errorf("height is %d, want %d to %d", height, first, last)
	if height <= last {
		return 0, r.explainPruned(c.Context(), height, err)
	}
	// Clients wait for a block when they see these words.
	err = fmt.Errorf("%w: height %d must be less than or equal to the current blockchain height %d", err, height, last)
	if height-ahead <= r.View.Executing(c.Context()) {
		return 0, &executingError{err, r.View, height - ahead}
	}
	return 0, err
}

// earliest returns the state after the oldest block that can be shown, or else the last state.
func (r *Server) earliest(ctx context.Context) (blocks.State, error) {
	oldest, err := r.Blocks.FirstStates(r.View.PrunedBelow(ctx))
	s := r.View.Load(ctx)
	if len(oldest) == 2 && oldest[1].Height < s.Height { // a header needs the state before it
		s = oldest[1]
	}
	return s, err
}

// explainPruned adds CometBFT's words, from which clients learn where to start, to an error.
func (r *Server) explainPruned(ctx context.Context, height int64, err error) error {
	if err == nil {
		return nil
	}
	if first, unknown := r.earliest(ctx); unknown == nil && height < first.Height {
		return fmt.Errorf("%w: height %d is not available, lowest height is %d", err, height, first.Height)
	}
	return err
}

// showID serves callers that show only the hash, which is empty before the first block.
func showID(hash chain.Hash) types.BlockID { return blocks.BlockID{Hash: hash}.Comet() }

func (r *Server) showBlock(height int64) (*results.ResultBlock, error) {
	b, before, _, err := r.Blocks.BlockAt(height)
	if err != nil {
		return nil, err
	}
	return &results.ResultBlock{BlockID: before.IDOf(b).Comet(), Block: before.CometBlock(r.Genesis.Request.ChainId, b)}, nil
}

func (r *Server) block(c *jsonrpc.Context, requested *int64) (*results.ResultBlock, error) {
	height, err := r.height(c, requested, 0)
	if err != nil {
		return nil, err
	}
	shown, err := r.showBlock(height)
	return shown, r.explainPruned(c.Context(), height, err)
}

// blockByHash answers an unknown hash with a null block, as CometBFT does.
func (r *Server) blockByHash(c *jsonrpc.Context, hash []byte) (*results.ResultBlock, error) {
	if len(hash) != len(chain.Hash{}) {
		return nil, fmt.Errorf("hash has %d bytes, want %d", len(hash), len(chain.Hash{}))
	}
	if err := r.index.await(c.Context(), r.View.Load(c.Context()).Height); err != nil {
		return nil, err
	}
	height, err := r.index.Lookup(hash)
	if err != nil || height == 0 {
		return &results.ResultBlock{}, err
	}
	shown, err := r.showBlock(height)
	if errors.Is(err, store.ErrNotFound) || err == nil && !bytes.Equal(shown.BlockID.Hash, hash) {
		return &results.ResultBlock{}, nil
	}
	return shown, err
}

func headerOf(b *results.ResultBlock, err error) (*results.ResultHeader, error) {
	if err != nil || b.Block == nil {
		return &results.ResultHeader{}, err
	}
	return &results.ResultHeader{Header: &b.Block.Header}, nil
}

func (r *Server) header(c *jsonrpc.Context, height *int64) (*results.ResultHeader, error) {
	return headerOf(r.block(c, height))
}

func (r *Server) headerByHash(c *jsonrpc.Context, hash cometbytes.HexBytes) (*results.ResultHeader, error) {
	return headerOf(r.blockByHash(c, hash))
}

// blockchain lists the newest retained blocks of a range. A bound of 0 is open.
func (r *Server) blockchain(c *jsonrpc.Context, low, high int64) (*results.ResultBlockchainInfo, error) {
	last := r.View.Load(c.Context()).Height
	if high = min(cmp.Or(high, last), last); low < 0 || low > high {
		return nil, fmt.Errorf("minHeight is %d and maxHeight %d, want 0 <= minHeight <= maxHeight <= %d", low, high, last)
	}
	info := &results.ResultBlockchainInfo{LastHeight: last, BlockMetas: []*types.BlockMeta{}}
	for height := high; height >= max(low, 1, high-blockMetasMax+1); height-- {
		switch b, err := r.showBlock(height); {
		case err == nil:
			meta := &types.BlockMeta{BlockID: b.BlockID, BlockSize: b.Block.Size(), Header: b.Block.Header, NumTxs: len(b.Block.Txs)}
			info.BlockMetas = append(info.BlockMetas, meta)
		case height == high || !errors.Is(err, store.ErrNotFound):
			return nil, r.explainPruned(c.Context(), height, err)
		}
	}
	return info, nil
}
