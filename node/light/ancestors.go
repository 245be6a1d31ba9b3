package light

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/sync/pipeline"
)

// ancestorsAhead bounds the certificates that a client has asked for and not yet verified.
const ancestorsAhead = 16

// ConcurrentSource is a [Source] whose Certificate several tasks can call at once. A [Client] then does not
// wait a round trip for each block between a signed one and an older one.
type ConcurrentSource interface {
	Source
	// ConcurrentFor reports whether that holds for a client's source. That source may embed this one and
	// have a Certificate of its own, which may be unsafe for concurrent use.
	ConcurrentFor(outer Source) bool
}

// verifyAncestor follows the hashes back from a block that a trusted set has signed.
func (c *Client) verifyAncestor(ctx context.Context, height, signed chain.BlockNo) (Certificate, error) {
	first, err := c.Verify(ctx, signed)
	if err != nil {
		return Certificate{}, err
	}
	d := descent{block: first.Block, height: signed}
	if source, ok := c.cfg.Source.(ConcurrentSource); ok && source.ConcurrentFor(c.cfg.Source) {
		parents := pipeline.Map(heightsBelow(signed, height), pipeline.PoolConfig{Workers: ancestorsAhead, Capacity: ancestorsAhead}, source.Certificate)
		// A node or its proxy may refuse so many requests. The loop below goes on from there, and meets
		// a lasting error again.
		_ = parents(ctx, d.step)
	}
	for d.height > height {
		parent, err := c.cfg.Source.Certificate(ctx, d.height-1)
		if err == nil {
			err = d.step(parent)
		}
		if err != nil {
			return Certificate{}, err
		}
	}
	return Certificate{Block: d.block}, nil
}

// heightsBelow returns the heights below one, in descending order and down to lowest.
func heightsBelow(above, lowest chain.BlockNo) pipeline.Stream[chain.BlockNo] {
	return pipeline.Values(func(yield func(chain.BlockNo) bool) {
		for n := above; n > lowest; n-- {
			if !yield(n - 1) {
				return
			}
		}
	})
}

// descent is the lowest block to which the hashes have led so far.
type descent struct {
	block  chain.Block
	height chain.BlockNo
}

// step moves to the block's parent. After an error nothing has changed.
func (d *descent) step(parent Certificate) error {
	h := parent.Block.Header
	if h == nil || h.Hash() != d.block.Header.Prev() {
		return fmt.Errorf("%w: the answer is not the parent of block %d", ErrForged, d.height)
	}
	block, err := chain.NewBlock(h, parent.Block.Body)
	if err != nil {
		return fmt.Errorf("%w: block %d: %w", ErrForged, d.height-1, err)
	}
	d.block = block
	d.height--
	return nil
}
