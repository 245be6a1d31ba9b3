package node

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/internal/staging"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/p2p/statesync"
)

// partReader is one session in which a download asks a peer for parts.
type partReader struct {
	download *download
	asker    request.Asker[snapshotQuestion, snapshotAnswer]
	began    time.Time

	next       uint64 // the first part that the peer has not passed
	progress   uint64 // bytes that it has sent, or passed in a seek
	cannotSeek bool
}

func (r *partReader) ask(ctx context.Context, kind uint8, index uint64) (snapshotAnswer, error) {
	if env.Since(ctx, r.began) > transferLimit(r.progress) {
		return snapshotAnswer{}, statesync.ErrSlow
	}
	a, err := r.asker.Ask(snapshotQuestion{Kind: kind, Height: uint64(r.download.target.Block.Header.BlockNo()), Number: index})
	if err == nil && a.Busy {
		err = errBusy
	}
	return a, err
}

// open waits until the peer has opened the state. A peer that lacks it, or cannot seek, answers at once.
func (r *partReader) open(ctx context.Context) error {
	_, err := r.ask(ctx, askSeek, 0)
	return err
}

func (r *partReader) read(ctx context.Context, index uint64) ([]byte, error) {
	t := r.download.target
	a, err := r.ask(ctx, askPart, index)
	if err != nil {
		return nil, err
	}
	if a.Block != t.Block.Header.Hash() || a.Bytes != t.Bytes || len(a.Items) != 1 || uint64(len(a.Items[0])) != t.PartLen(index) {
		return nil, statesync.ErrNone
	}
	r.next = index + 1
	r.progress += t.PartLen(index)
	return a.Items[0], nil
}

// approach brings the peer close to the next missing part, and returns its position. A peer encodes
// all that it skips, which can take longer than an answer may. Nothing proves that progress, so the
// part stays free for other peers.
func (r *partReader) approach(ctx context.Context) (uint64, error) {
	d := r.download
	staged := d.staged.Load(ctx)
	stagedAt := env.Now(ctx)
	for !r.cannotSeek {
		missing := d.missing.Load(ctx)
		i, _ := slices.BinarySearch(missing, r.next)
		if i == len(missing) || missing[i]-r.next <= sourcesMax {
			break
		}
		if err := r.seek(ctx, missing[i]); err != nil {
			return 0, err
		}
		if latest := d.staged.Load(ctx); latest > staged {
			staged = latest
			stagedAt = env.Now(ctx)
		} else if env.Since(ctx, stagedAt) > time.Minute {
			d.serving.Store(ctx, nil) // nobody is sending, so the turn may end
		}
	}
	return r.next, nil
}

func (r *partReader) seek(ctx context.Context, index uint64) error {
	a, err := r.ask(ctx, askSeek, index)
	reached := a.Bytes / staging.PartBytes
	if err != nil || !a.Found || reached <= r.next || reached > index {
		r.cannotSeek = true
		return err
	}
	r.progress += (reached - r.next) * staging.PartBytes
	r.next = reached
	return nil
}
