package chainsel

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func hasBegun[S any](cfg Config[S]) (bool, error) {
	if err := cfg.complete(); err != nil {
		return false, err
	}
	_, found, err := cfg.disk().Ends()
	return found, err
}

func beginAt[S any](ctx context.Context, cfg Config[S], s chain.Snapshot) error {
	if err := cfg.complete(); err != nil {
		return err
	}
	begun, err := hasBegun(cfg)
	switch d := cfg.disk(); {
	case err != nil:
	case begun:
		err = errors.New("chainsel: the store holds a chain already")
	default:
		err = d.Sweep(ctx) // what an attempt before has left
	}
	if err != nil {
		return err
	}
	_, err = replaceStored(ctx, &cfg, s, 0, 0)
	return err
}

// storeState decodes the state of a snapshot and stores it, without the manifest that it returns.
func storeState[S any](ctx context.Context, cfg *Config[S], s chain.Snapshot) (state S, written disk.Snapshot, err error) {
	at := s.After.Header.Tip()
	if err := cfg.check(s.After); err != nil {
		return state, written, &InvalidError{at, err}
	}
	d := cfg.disk()
	w := d.StateWriter(at, func(b *store.Batch) error { return applied(ctx, d.Store, b, store.Written) })
	if cfg.States == nil {
		s.State = io.TeeReader(s.State, w)
	}
	err = decodeAll(s.State, s, cfg.decodeTo(&state))
	written = w.Finish()
	if errors.Is(err, ledger.ErrLocal) {
		written.Err = err
	} else if err == nil && cfg.States != nil {
		written.Err = cfg.States.Save(ctx, at, state)
	}
	switch {
	case written.Err != nil:
		err = fmt.Errorf("chainsel: storing a snapshot of %v: %w", at, written.Err)
	case ctx.Err() != nil:
		err = context.Cause(ctx)
	case err != nil:
		err = &InvalidError{at, err}
	}
	return state, written, err
}

// errBytes says that a state is not as long as was said.
var errBytes = errors.New("the state has another length than was said")

// decodeAll has decode read a state and no more than is said of it.
func decodeAll(r io.Reader, s chain.Snapshot, decode func(io.Reader, chain.Block) error) error {
	bounded := &io.LimitedReader{R: r, N: int64(s.Bytes)}
	if err := decode(bounded, s.After); err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, bounded); err != nil {
		return err
	}
	if bounded.N != 0 {
		return errBytes
	}
	return nil
}

func (c *database[S]) OpenSnapshot(ctx context.Context, depth int) (chain.Snapshot, error) {
	for {
		if s, err := c.openOffer(ctx, depth); !errors.Is(err, errRested) {
			return s, err
		}
	}
}

func (c *database[S]) openOffer(ctx context.Context, depth int) (s chain.Snapshot, err error) {
	sel, err := stm.Query(ctx, c.sel.Get)
	if err != nil {
		return s, err
	}
	stored, err := c.disk.Snapshots()
	if err != nil {
		return s, err
	}
	anchor, tip := sel.Fragment.Anchor().BlockNo, sel.Tip().BlockNo
	for _, x := range append(c.standingOffers(ctx, tip), stored...) {
		if n := x.At.BlockNo; x.Err != nil || n > anchor || depth < 0 || n+chain.BlockNo(depth) > tip {
			continue
		}
		if replaced, _ := rolledBack(c.disk, x); replaced {
			continue
		}
		s.Bytes, s.State = x.Bytes, c.disk.State(x)
		if err = c.support(sel, x.At.BlockNo, depth, &s); err == nil && c.cfg.saved(x) {
			s.State, s.Bytes, err = c.keeper.export(ctx, x.At, true)
		}
		return s, err
	}
	return s, fmt.Errorf("%w: no snapshot with %d blocks on it", ErrNotFound, depth)
}

// standingOffers returns manifests for the measurer's offers. Without Config.OfferOldStates, it leaves
// a peer half of the retention for its download.
func (c *database[S]) standingOffers(ctx context.Context, tip chain.BlockNo) []disk.Snapshot {
	var oldest chain.BlockNo
	if c.cfg.Retain > 0 && !c.cfg.OfferOldStates {
		retained := chain.BlockNo(max(c.cfg.Retain, c.cfg.K+3*c.cfg.SnapshotEvery))
		oldest = tip - min(tip, retained/2)
	}
	now := env.ClockOf(ctx).Elapsed()
	offers, _ := stm.Query(ctx, func(tx *stm.Tx) (all []disk.Snapshot) { // never waits
		for _, at := range c.keeper.measurer.offered(tx, now) {
			if at.BlockNo >= max(oldest, c.keeper.floor.Get(tx)) {
				all = append(all, disk.Snapshot{At: at})
			}
		}
		return all
	})
	return offers
}

func (c *database[S]) OpenSnapshotAt(ctx context.Context, n chain.BlockNo) (s chain.Snapshot, err error) {
	stored, err := c.disk.Snapshots()
	if err == nil {
		s.After, err = c.BlockAt(ctx, n)
	}
	if err != nil {
		return s, err
	}
	at, sel := s.After.Header.Tip(), c.sel.Load(ctx)
	i := slices.IndexFunc(stored, func(x disk.Snapshot) bool { return x.Err == nil && x.At == at })
	// Readers that take turns must not hold up pruning for ever.
	held := slices.Contains(c.keeper.exports.Load(ctx), n) && sel.Tip().BlockNo-n <= chain.BlockNo(max(c.cfg.Retain, pruneMax))
	switch {
	case i < 0 && !held && !c.keeper.measurer.keeps(ctx, n):
		err = fmt.Errorf("%w: no snapshot of block %d", ErrNotFound, n)
	case i < 0 || c.cfg.saved(stored[i]):
		s.State, s.Bytes, err = c.keeper.export(ctx, at, false)
	default:
		s.State, s.Bytes = c.disk.State(stored[i]), stored[i].Bytes
	}
	return s, err
}

// support adds the block of a snapshot and the headers on it.
func (c *database[S]) support(sel *selection[S], n chain.BlockNo, depth int, s *chain.Snapshot) error {
	anchor := sel.Fragment.Anchor().BlockNo
	old, err := c.disk.Headers(n, min(n+chain.BlockNo(depth), anchor))
	if err != nil {
		return err
	}
	if s.After, err = c.disk.Block(old[0]); err != nil {
		return err
	}
	s.Headers = old[1:]
	for i := 0; len(s.Headers) < depth; i++ {
		s.Headers = append(s.Headers, sel.Fragment.At(i))
	}
	return nil
}
