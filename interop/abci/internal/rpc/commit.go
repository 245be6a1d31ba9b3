package rpc

import (
	"context"
	"fmt"

	results "github.com/cometbft/cometbft/rpc/core/types"
	jsonrpc "github.com/cometbft/cometbft/rpc/jsonrpc/types"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/stm"
)

// signedHeader serves the route commit. It returns only what a light client accepts.
func (r *Server) signedHeader(c *jsonrpc.Context, requested *int64) (result *results.ResultCommit, _ error) {
	height, err := r.height(c, requested, 0)
	if err != nil {
		return nil, err
	}
	seen, err := r.awaitSignatures(c.Context(), height)
	if err != nil {
		return nil, fmt.Errorf("timed out waiting for the signatures of block %d (limit is %v): %w", height, commitWait, err)
	}
	err = r.answers.reads.With(c.Context(), 1, func(context.Context) (err error) {
		result, err = r.showCommit(height, seen)
		return err
	})
	return result, r.explainPruned(c.Context(), height, err)
}

// awaitSignatures returns enough signatures of the last block, or nil once the next block has them.
// Relayers ask for the commit of a block as soon as they see it, and do not try again.
func (r *Server) awaitSignatures(ctx context.Context, height int64) ([][]byte, error) {
	ctx, cancel := env.WithTimeout(ctx, commitWait)
	defer cancel()
	return stm.Query(ctx, func(tx *stm.Tx) [][]byte {
		s := r.View.State(tx)
		if s.Height > height || s.Version < 2 {
			return nil
		}
		votes, _ := r.Votes(tx).Tally(s.Last, s.LastID(), func(sign.PublicKey) bool { return true })
		signatures := blocks.SignaturesOf(votes)
		tx.Check(s.CheckLightQuorum(signatures) == nil)
		return signatures
	})
}

// showCommit takes the signatures from the next block if none are given. Light clients know the words
// "height N is not available".
func (r *Server) showCommit(height int64, signatures [][]byte) (*results.ResultCommit, error) {
	b, before, after, err := r.Blocks.BlockAt(height)
	if err != nil {
		return nil, err
	}
	if after.Version < 2 {
		return nil, fmt.Errorf("%w: route commit: height %d is not available: only blocks from rule version 2 on (--rules 2) have signed headers", blocks.ErrUnsupported, height)
	}
	canonical := signatures == nil
	if canonical {
		next, _, _, err := r.Blocks.BlockAt(height + 1)
		if err != nil {
			return nil, err
		}
		signatures = next.Commit.Signatures
	}
	if err := after.CheckLightQuorum(signatures); err != nil {
		return nil, fmt.Errorf("height %d is not available: %w", height, err)
	}
	header := &before.CometBlock(r.Genesis.Request.ChainId, b).Header
	return results.NewResultCommit(header, blocks.CometCommit(after.LastID(), after.Last, signatures), canonical), nil
}
