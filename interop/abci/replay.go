package abci

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/store"
)

// handshake brings the application to the end of the block store, and returns the state there.
func (x *executor) handshake(ctx context.Context) (blocks.State, error) {
	tip, stored, err := x.identity.loadTip()
	if err != nil {
		return tip, err
	}
	info, err := x.app.Info()
	if err != nil {
		return tip, err
	}
	var at blocks.State
	switch height := info.LastBlockHeight; {
	case height == 0 && x.config.StateSync:
		at, err = x.syncer.run(ctx, tip)
	case height == 0:
		x.appVersion = info.AppVersion
		at, err = x.initChain(ctx, tip, stored)
	case height < 0 || height > tip.Height || !stored:
		err = fmt.Errorf("%w: it reports block %d, but the node has %d; restart the application, or reset it if the block is committed",
			ErrApplication, height, tip.Height)
	default:
		at, err = x.resume(ctx, tip, height, info.LastBlockAppHash)
	}
	if err == nil && (tip.Decision == 0 || at.Height > tip.Height) {
		return at, nil
	}
	for height := at.Height + 1; err == nil && height <= tip.Height; height++ {
		if err = ctx.Err(); err == nil {
			tip, err = x.replay(env.WithoutCancel(ctx), tip, height)
		}
	}
	if errors.Is(err, store.ErrNotFound) {
		err = fmt.Errorf("%w: it is at block %d, from which the node can no longer replay (%w); reset it and use state sync",
			ErrApplication, info.LastBlockHeight, err)
	}
	return tip, err
}

func (x *executor) initChain(ctx context.Context, tip blocks.State, stored bool) (before blocks.State, err error) {
	if stored {
		if before, err = x.blocks.StateAt(x.genesis.State.Height); err != nil {
			return before, err
		}
	}
	r, err := x.app.InitChain(&x.genesis.Request, x.genesis.Authority)
	if err != nil {
		return before, err
	}
	if r.ConsensusParams != nil { // as in CometBFT, they override Info
		x.appVersion = 0
	}
	s, err := x.genesis.After(r)
	if err != nil {
		return s, fmt.Errorf("InitChain: %w", err)
	}
	if unconfirmed := tip.Decision == 0 && slices.Equal(s.Validators, before.Validators); stored && !unconfirmed {
		return s, blocks.CheckReplayed(s, before)
	}
	w := x.blocks.Writer()
	w.Put(ctx, []byte(blockstore.IdentityKey), []byte(x.identity.text()))
	w.PutState(ctx, s)
	return s, w.Flush(ctx, store.Durable)
}

// resume checks the application's last block, and commits it if that may still be due.
func (x *executor) resume(ctx context.Context, tip blocks.State, height int64, appHash []byte) (blocks.State, error) {
	s, err := x.blocks.StateAt(height)
	if err != nil {
		return s, err
	}
	if err := s.CheckAppHash(appHash); err != nil && tip.Unconfirmed(height) {
		return s, fmt.Errorf("%w: its app hash after block %d is %X, and was %X; no quorum has confirmed either to this node, so roll the application back",
			host.ErrDiverged, height, appHash, s.AppHash)
	} else if err != nil {
		return s, err
	}
	due, err := blockstore.Load[bool](x.blocks, []byte(blockstore.CommitKey))
	if due {
		_, err = x.commit(ctx)
	} else if errors.Is(err, store.ErrNotFound) {
		err = nil
	}
	return s, err
}

// replay executes a stored block again. It returns the tip, whose results that may have replaced.
func (x *executor) replay(ctx context.Context, tip blocks.State, height int64) (blocks.State, error) {
	b, before, after, err := x.blocks.BlockAt(height)
	if err != nil {
		return tip, err
	}
	// An early report would match a stored block, so the note must precede FinalizeBlock.
	w := x.blocks.Writer()
	if _, err := x.blocks.Get([]byte(blockstore.CommitKey)); err == nil {
		w.Put(ctx, []byte(blockstore.CommitKey), blocks.Encode(true))
		w.Err = w.Flush(ctx, store.Written)
	}
	r, again, err := x.finalize(ctx, w, before, b)
	if err != nil {
		return tip, fmt.Errorf("replaying block %d of %d: %w", height, tip.Height, err)
	}
	if err = blocks.CheckReplayed(again, after); err != nil && tip.Unconfirmed(height) {
		tip, err = x.replaceResults(ctx, w, tip, after.WithResults(again), b, r)
	}
	if err := errors.Join(err, w.Flush(ctx, store.Written)); err != nil {
		return tip, err
	}
	_, err = x.commit(ctx)
	return tip, err
}
