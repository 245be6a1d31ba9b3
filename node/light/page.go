package light

import (
	"context"
	"errors"

	"github.com/synodkit/synod/chain"
)

// PageMax bounds the transitions in a page.
const PageMax = 256

// PagedSource is a [Source] that can send many transitions in one round trip. A [Client] prefers that.
type PagedSource interface {
	Source
	// Transitions returns what Transition does, and any number of the transitions that follow it.
	Transitions(ctx context.Context, after chain.BlockNo) ([]Certificate, error)
	// PagesFor reports whether Transitions may take the place of the Transition of a client's source.
	// That source may embed this one and have a Transition of its own, which must not be bypassed.
	PagesFor(outer Source) bool
}

// EncodePage is for the server of a [PagedSource]. It returns the encodings of up to [PageMax] transitions
// above a height. The page ends before one that exceeds bytesMax or has no proof yet, so it may be empty.
func EncodePage(ctx context.Context, src Source, after chain.BlockNo, bytesMax int) (page [][]byte, _ error) {
	const framing = 8 // bytes that the caller may add to each
	for len(page) < PageMax {
		c, err := src.Transition(ctx, after)
		if errors.Is(err, ErrNotFound) {
			break
		}
		if err != nil {
			return nil, err
		}
		raw := c.Bytes()
		bytesMax -= len(raw) + framing
		if bytesMax < 0 || len(c.Proof) == 0 {
			break
		}
		page = append(page, raw)
		after = c.Height()
	}
	return page, nil
}

// DecodePage decodes up to [PageMax] certificates without verifying them. Its errors wrap [ErrForged].
func DecodePage(page [][]byte) (all []Certificate, _ error) {
	for _, raw := range page[:min(len(page), PageMax)] {
		c, err := DecodeCertificate(raw)
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}

// transition returns the unverified transition above a height, from the last page if that has it.
func (c *Client) transition(ctx context.Context, after chain.BlockNo) (Certificate, error) {
	source, paged := c.cfg.Source.(PagedSource)
	if !paged || !source.PagesFor(c.cfg.Source) {
		return c.cfg.Source.Transition(ctx, after)
	}
	for ; len(c.page) > 0; c.page = c.page[1:] {
		next := c.page[0]
		if next.Block.Header == nil || len(next.Proof) == 0 { // the source may have the proof by now
			break
		}
		if next.Height() > after {
			return next, nil
		}
	}
	page, err := source.Transitions(ctx, after)
	if err != nil {
		return Certificate{}, err
	}
	if len(page) == 0 {
		return Certificate{}, ErrNotFound
	}
	c.page = page
	return page[0], nil
}
