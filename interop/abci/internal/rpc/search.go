package rpc

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/cometbft/cometbft/crypto/merkle"
	results "github.com/cometbft/cometbft/rpc/core/types"
	jsonrpc "github.com/cometbft/cometbft/rpc/jsonrpc/types"
	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/interop/abci/internal/events"
	"github.com/synodkit/synod/store"
)

const (
	pageSizeDefault = 30
	pageSizeMax     = 100
	pageBytesMax    = 64 << 20
	searchStepsMax  = 1_000_000
	searchAttempts  = 4 // pruning may delete a match while a search runs
	searchWait      = 2 * indexWait
)

// page is a requested part of a list. Numbers start at 1.
type page struct{ number, size int }

func pageOf(number, size *int) page {
	p := page{1, pageSizeDefault}
	if number != nil {
		p.number = *number
	}
	if size != nil && *size > 0 {
		p.size = min(*size, pageSizeMax)
	}
	return p
}

func (p page) skip() int { return (min(max(p.number, 1), math.MaxInt/pageSizeMax) - 1) * p.size }

// check allows the first page of an empty list. Clients stop paging at CometBFT's words.
func (p page) check(total int) error {
	if pages := max((total+p.size-1)/p.size, 1); p.number < 1 || p.number > pages {
		return fmt.Errorf("page is %d: page should be within [1, %d] range, given %[1]d", p.number, pages)
	}
	return nil
}

func checkPageBytes(items, bytes int) error {
	if bytes > pageBytesMax {
		return fmt.Errorf("the first %d results have %d bytes, limit is %d; lower per_page", items, bytes, pageBytesMax)
	}
	return nil
}

func searchRequest(k events.Kind, query string, p page, order string) (events.Request, error) {
	if order != "" && order != "asc" && order != "desc" {
		return events.Request{}, fmt.Errorf(`order_by is %.20q, want "asc", "desc" or nothing`, order)
	}
	s, err := events.NewSearch(k, query)
	descending := order == "desc" || order == "" && k == events.Blocks
	return events.Request{Search: s, Skip: p.skip(), Size: p.size, Descending: descending, StepsMax: searchStepsMax}, err
}

// search runs a request on the retained blocks. It calls show again if that meets a pruned block.
func (r *Server) search(ctx context.Context, q events.Request, show func([]events.Item) error) (total int, _ error) {
	ctx, cancel := env.WithTimeout(ctx, searchWait)
	defer cancel()
	q.Last = min(q.Last, r.View.Load(ctx).Height)
	if err := r.index.await(ctx, q.Last); err != nil {
		return 0, err
	}
	err := r.index.searches.With(ctx, 1, func(ctx context.Context) error {
		for attempt := 1; ; attempt++ {
			first, err := r.earliest(ctx)
			var items []events.Item
			q.First = max(q.First, first.Height)
			if err == nil {
				items, total, err = r.index.Find(ctx, q)
			}
			if err == nil {
				err = show(items)
			}
			if !errors.Is(err, store.ErrNotFound) || attempt == searchAttempts {
				return err
			}
		}
	})
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("the search has waited or run for the limit of %v; %d run at a time", searchWait, searchesMax)
	}
	return total, err
}

func (r *Server) txSearch(c *jsonrpc.Context, query string, prove bool, number, size *int, order string) (*txSearchJSON, error) {
	p, found := pageOf(number, size), &txSearchJSON{Txs: []*txJSON{}}
	q, err := searchRequest(events.Txs, query, p, order)
	if err != nil {
		return nil, err
	}
	if hash := q.TxHash(); hash != nil { // clients poll this, and it needs no event index
		var tx *txJSON
		err := r.answers.reads.With(c.Context(), 1, func(ctx context.Context) (err error) {
			tx, err = r.txByHash(ctx, blockstore.TxHash(hash), prove)
			return err
		})
		switch {
		case errors.Is(err, store.ErrNotFound):
		case err != nil:
			return nil, err
		case q.Accepts(tx.Height, tx.TxResult.Events) && q.Allows(types.TxHashKey, hex.EncodeToString(hash)):
			found.Txs, found.TotalCount = append(found.Txs, tx), 1
		}
		return found, p.check(found.TotalCount)
	}
	q.Load = func(at events.Item) ([]pb.Event, error) {
		result, err := r.Blocks.ResultAt(at.Height, at.Position)
		return result.Events, err
	}
	found.TotalCount, err = r.search(c.Context(), q, func(items []events.Item) (err error) {
		found.Txs, err = r.showTxs(items, prove)
		return err
	})
	if err != nil {
		return nil, err
	}
	return found, p.check(found.TotalCount)
}

func (r *Server) blockSearch(c *jsonrpc.Context, query string, number, size *int, order string) (*results.ResultBlockSearch, error) {
	p, found := pageOf(number, size), new(results.ResultBlockSearch)
	q, err := searchRequest(events.Blocks, query, p, order)
	if err != nil {
		return nil, err
	}
	q.Load = func(at events.Item) ([]pb.Event, error) {
		response, err := r.Blocks.BlockResponseAt(at.Height)
		return response.Events, err
	}
	found.TotalCount, err = r.search(c.Context(), q, func(items []events.Item) (err error) {
		found.Blocks = make([]*results.ResultBlock, len(items))
		for i, bytes := 0, 0; i < len(items) && err == nil; i++ {
			if found.Blocks[i], err = r.showBlock(items[i].Height); err == nil {
				bytes += found.Blocks[i].Block.Size()
				err = checkPageBytes(i+1, bytes)
			}
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return found, p.check(found.TotalCount)
}

func (r *Server) tx(c *jsonrpc.Context, hash []byte, prove bool) (*txJSON, error) {
	if len(hash) != len(blockstore.TxHash{}) {
		return nil, fmt.Errorf("hash has %d bytes, want %d", len(hash), len(blockstore.TxHash{}))
	}
	tx, err := r.txByHash(c.Context(), blockstore.TxHash(hash), prove)
	if errors.Is(err, store.ErrNotFound) {
		err = fmt.Errorf("tx (%X) not found", hash)
	}
	return tx, err
}

func (r *Server) txByHash(ctx context.Context, hash blockstore.TxHash, prove bool) (*txJSON, error) {
	at, _, err := r.resultOf(hash, r.View.Load(ctx).Height)
	if err != nil {
		return nil, err
	}
	txs, err := r.showTxs([]events.Item{{Height: at.Height, Position: at.Index}}, prove)
	if err != nil {
		return nil, err
	}
	return txs[0], nil
}

// resultOf finds a transaction in the blocks up to a height, or returns store.ErrNotFound.
func (r *Server) resultOf(hash blockstore.TxHash, committed int64) (at blockstore.TxPosition, result pb.ExecTxResult, err error) {
	if at, err = r.Blocks.PositionOf(hash); err != nil {
		return at, result, err
	}
	if at.Height > committed {
		return at, result, store.ErrNotFound
	}
	result, err = r.Blocks.ResultAt(at.Height, at.Index)
	return at, result, err
}

// showTxs loads transactions that are sorted by height. It decodes and hashes each block once.
func (r *Server) showTxs(items []events.Item, prove bool) (shown []*txJSON, err error) {
	var (
		b      blocks.Block
		proofs []types.TxProof
		bytes  int
	)
	shown = make([]*txJSON, len(items))
	for i, at := range items {
		if at.Height != b.Height {
			if b, _, _, err = r.Blocks.BlockAt(at.Height); err != nil {
				return nil, err
			}
			if prove {
				proofs = txProofs(b.Txs)
			}
		}
		tx := &txJSON{Height: at.Height, Index: uint32(at.Position), Tx: b.Txs[at.Position]}
		tx.Hash = tx.Tx.Hash()
		if prove {
			tx.Proof = proofs[at.Position]
		}
		tx.TxResult, err = r.Blocks.ResultAt(at.Height, at.Position)
		shown[i], bytes = tx, bytes+len(tx.Tx)+len(tx.Proof.Data)+tx.TxResult.Size()
		if err := errors.Join(err, checkPageBytes(i+1, bytes)); err != nil {
			return nil, err
		}
	}
	return shown, nil
}

// txProofs proves each transaction of a block against the data_hash of its header.
func txProofs(txs [][]byte) []types.TxProof {
	hashes, proofs := make([][]byte, len(txs)), make([]types.TxProof, len(txs))
	for i, tx := range txs {
		hashes[i] = types.Tx(tx).Hash()
	}
	root, paths := merkle.ProofsFromByteSlices(hashes)
	for i, path := range paths {
		proofs[i] = types.TxProof{RootHash: root, Data: txs[i], Proof: *path}
	}
	return proofs
}
