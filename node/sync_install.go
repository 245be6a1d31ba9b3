package node

import (
	"cmp"
	"context"
	"errors"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/node/internal/staging"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/store"
)

// usedPinKey holds the staging.Target.Pin of the last pinned state sync.
const usedPinKey = "node/pin"

// installer moves a staged snapshot into the chain. It touches none of the engine's records, so a
// validator keeps all that it has signed. Each step can be repeated after a crash.
type installer struct {
	view         *chainView
	area         staging.Area
	certificates certificateStore
}

// finish completes an installation that a crash has interrupted. The chain must not be open.
func (in installer) finish(ctx context.Context) error {
	t, err := in.area.Target()
	if t == nil || !t.Installing {
		return err
	}
	if err := in.install(ctx, t); isFatal(ctx, err) {
		return cmp.Or(err, ctx.Err())
	}
	return nil
}

// install returns chainsel.ErrInvalid or chainsel.ErrConflict if it has left the chain as it was.
func (in installer) install(ctx context.Context, t *staging.Target) error {
	t.Installing = true
	err := in.area.Save(ctx, t)
	switch {
	case err != nil:
	case in.view.chain != nil:
		err = in.view.chain.Jump(ctx, in.area.Snapshot(t))
	default:
		err = chainsel.Jump(ctx, in.view.chainConfig(), in.area.Snapshot(t))
	}
	if err == nil {
		err = in.keepProofs(ctx, t)
	}
	if err != nil && !errors.Is(err, chainsel.ErrInvalid) && !errors.Is(err, chainsel.ErrConflict) {
		return ownFailure(err)
	}
	return errors.Join(err, in.area.Clear(ctx))
}

// keepProofs stores what led to the snapshot: the pin, the transitions and the block's certificate.
func (in installer) keepProofs(ctx context.Context, t *staging.Target) error {
	b := new(store.Batch)
	if t.Pin != (chain.Hash{}) {
		b.Put([]byte(usedPinKey), t.Pin[:])
	}
	if len(t.Certificate) > 0 {
		b.Put([]byte(checkpointKey), t.Certificate)
	}
	for after := t.After; ; {
		c, err := stagedTransition(in.area, after)
		if errors.Is(err, light.ErrNotFound) || err == nil && c.Height() > t.Block.Header.BlockNo() {
			return writeVisible(ctx, in.area.Store, b)
		}
		if err == nil {
			err = in.certificates.PutTransition(ctx, c)
		}
		if err != nil {
			return err
		}
		after = c.Height()
	}
}

func stagedTransition(area staging.Area, after chain.BlockNo) (light.Certificate, error) {
	raw, err := area.Transition(after)
	if raw == nil {
		return light.Certificate{}, cmp.Or(err, light.ErrNotFound)
	}
	return light.DecodeCertificate(raw)
}
