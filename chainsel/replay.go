package chainsel

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/sync/pipeline"
)

// bodiesAhead is how many bodies may be read before the ledger needs them.
const bodiesAhead = 4

// storedBlocks streams the stored blocks from a number to the tip. Header proofs are checked on all
// cores, and bodies are read and hashed, while the consumer applies earlier blocks.
func (r *resumption[S]) storedBlocks(from chain.BlockNo) pipeline.Stream[chain.Block] {
	headers := r.storedHeaders(from)
	if check := r.cfg.CheckHeader; check != nil {
		headers = pipeline.Map(headers, pipeline.PoolConfig{}, func(_ context.Context, h *chain.Header) (*chain.Header, error) {
			return h, r.corrupt(h, check(h))
		})
	}
	return pipeline.Map(headers, pipeline.PoolConfig{Workers: 1, Capacity: bodiesAhead}, func(_ context.Context, h *chain.Header) (chain.Block, error) {
		return r.disk.Block(h)
	})
}

func (r *resumption[S]) storedHeaders(from chain.BlockNo) pipeline.Stream[*chain.Header] {
	return func(_ context.Context, emit func(*chain.Header) error) error {
		for at, end := from, r.ends.Tip.BlockNo; at <= end; at += readAhead {
			headers, err := r.disk.Headers(at, min(at+readAhead-1, end))
			for i := 0; err == nil && i < len(headers); i++ {
				err = emit(headers[i])
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
}

// corrupt attributes err to the stored block h. It returns nil for nil.
func (r *resumption[S]) corrupt(h *chain.Header, err error) error {
	if err == nil {
		return nil
	}
	return r.disk.Corrupt(fmt.Sprintf("block %d", h.BlockNo()), err)
}
