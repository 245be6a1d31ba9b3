package abci

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/store"
)

// storeIdentity binds a store to its format, protocol and chain.
type storeIdentity struct {
	config  *Config
	genesis *genesis
	blocks  blockStore
}

// text returns the identity of this node's store.
func (i *storeIdentity) text() string { return i.textOf(i.genesis.hash) }

func (i *storeIdentity) textOf(genesis chain.Hash) string {
	name, _ := i.config.Protocol.Describe()
	return fmt.Sprintf("format %d, protocol %s, genesis %v", storeVersion, name, genesis)
}

// loadTip returns the stored state, or the genesis state and false.
func (i *storeIdentity) loadTip() (_ state, stored bool, _ error) {
	if err := store.CheckRestored(i.config.Store); err != nil {
		return state{}, false, err
	}
	identity, err := i.blocks.Get([]byte(identityKey))
	if err == nil {
		err = i.check(string(identity))
	}
	var tip state
	if err == nil {
		tip, err = load[state](i.blocks, []byte(tipKey))
	}
	if errors.Is(err, store.ErrNotFound) {
		return i.genesis.state, false, nil
	}
	return tip, true, err
}

// handshake brings the application to the end of the block store, and returns the state there.
func (x *executor) handshake(ctx context.Context) (state, error) {
	tip, stored, err := x.identity.loadTip()
	if err != nil {
		return tip, err
	}
	info, err := x.app.Info()
	if err != nil {
		return tip, err
	}
	var at state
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

func (x *executor) initChain(ctx context.Context, tip state, stored bool) (before state, err error) {
	if stored {
		if before, err = x.blocks.stateAt(x.genesis.state.Height); err != nil {
			return before, err
		}
	}
	r, err := x.app.InitChain(&x.genesis.request, x.genesis.sentAuthority(x.config.GenesisAuthority))
	if err != nil {
		return before, err
	}
	if r.ConsensusParams != nil { // as in CometBFT, they override Info
		x.appVersion = 0
	}
	s, err := x.genesis.after(r)
	if err != nil {
		return s, fmt.Errorf("InitChain: %w", err)
	}
	if unconfirmed := tip.Decision == 0 && slices.Equal(s.Validators, before.Validators); stored && !unconfirmed {
		return s, checkReplayed(s, before)
	}
	w := x.blocks.writer()
	w.put(ctx, []byte(identityKey), []byte(x.identity.text()))
	w.putState(ctx, s)
	return s, w.flush(ctx, store.Durable)
}

// resume checks the application's last block, and commits it if that may still be due.
func (x *executor) resume(ctx context.Context, tip state, height int64, appHash []byte) (state, error) {
	s, err := x.blocks.stateAt(height)
	if err != nil {
		return s, err
	}
	if err := s.checkAppHash(appHash); err != nil && tip.unconfirmed(height) {
		return s, fmt.Errorf("%w: its app hash after block %d is %X, and was %X; no quorum has confirmed either to this node, so roll the application back",
			host.ErrDiverged, height, appHash, s.AppHash)
	} else if err != nil {
		return s, err
	}
	due, err := load[bool](x.blocks, []byte(commitKey))
	if due {
		_, err = x.commit(ctx)
	} else if errors.Is(err, store.ErrNotFound) {
		err = nil
	}
	return s, err
}

// replay executes a stored block again. It returns the tip, whose results that may have replaced.
func (x *executor) replay(ctx context.Context, tip state, height int64) (state, error) {
	b, before, after, err := x.blocks.blockAt(height)
	if err != nil {
		return tip, err
	}
	// An early report would match a stored block, so the note must precede FinalizeBlock.
	w := x.blocks.writer()
	if _, err := x.blocks.Get([]byte(commitKey)); err == nil {
		w.put(ctx, []byte(commitKey), encode(true))
		w.err = w.flush(ctx, store.Written)
	}
	r, again, err := x.finalize(ctx, w, before, b)
	if err != nil {
		return tip, fmt.Errorf("replaying block %d of %d: %w", height, tip.Height, err)
	}
	if err = checkReplayed(again, after); err != nil && tip.unconfirmed(height) {
		tip, err = x.replaceResults(ctx, w, tip, after.withResults(again), b, r)
	}
	if err := errors.Join(err, w.flush(ctx, store.Written)); err != nil {
		return tip, err
	}
	_, err = x.commit(ctx)
	return tip, err
}

func (s state) checkAppHash(got []byte) error {
	if !bytes.Equal(got, s.AppHash) {
		return fmt.Errorf("%w: its app hash after block %d is %X, the chain's is %X", host.ErrDiverged, s.Height, got, s.AppHash)
	}
	return nil
}

func checkReplayed(got, want state) error {
	if err := want.checkAppHash(got.AppHash); err != nil {
		return err
	}
	if !bytes.Equal(got.Results, want.Results) || !bytes.Equal(got.Params, want.Params) || !slices.Equal(got.Next, want.Next) {
		return fmt.Errorf("%w: block %d has other results, validators or parameters than before", host.ErrDiverged, want.Height)
	}
	return nil
}
