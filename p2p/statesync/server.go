package statesync

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
)

// Source has snapshots.
type Source interface {
	// OpenSnapshot is the newest one on whose block at least depth blocks stand, with the first depth headers. An error says that there is none.
	// A State that is an io.Closer is closed after use.
	OpenSnapshot(ctx context.Context, depth int) (chain.Snapshot, error)
}

// Serve runs the responder's side until the client says Done (nil) or the session ends otherwise.
func Serve(ctx context.Context, c p2p.Conn, src Source) error {
	idle, s := newResponder(ctx, c)
	defer func() { _ = s.Close(closeLimit) }() // if it has not ended by an error of its own, what was sent still arrives
	for {
		m, err := idle.Recv()
		if err != nil {
			return err
		}
		switch m := m.(type) {
		case *responderIdleDone:
			return s.Close(closeLimit)
		case *responderIdleGetSnapshot:
			if idle, err = serveSnapshot(ctx, m.Next, src, int(m.Depth)); err != nil {
				return err
			}
		}
	}
}

func serveSnapshot(ctx context.Context, busy responderBusy, src Source, depth int) (idle responderIdle, err error) {
	snap, err := src.OpenSnapshot(ctx, depth)
	if err != nil {
		if ctx.Err() != nil {
			return idle, err
		}
		return busy.NoSnapshot()
	}
	if state, ok := snap.State.(io.Closer); ok {
		defer func() { err = errors.Join(err, state.Close()) }()
	}
	headers, err := busy.Snapshot(&MsgSnapshot{After: snap.After})
	for _, h := range snap.Headers {
		if err != nil {
			return idle, err
		}
		headers, err = headers.Header(&MsgHeader{Header: h})
	}
	if err != nil {
		return idle, err
	}
	state, err := headers.State(&MsgState{Bytes: snap.Bytes})
	if err != nil {
		return idle, err
	}
	return serveState(ctx, state, snap)
}

// serveState sends as fast as the client reads. A state that cannot be read to its end ends the session: the client asks again, or elsewhere.
func serveState(ctx context.Context, state responderState, snap chain.Snapshot) (idle responderIdle, err error) {
	part := make([]byte, min(snap.Bytes, ChunkBytesMax))
	due := env.Now(ctx).Add(2 * transferLimit(snap.Bytes)) // an open snapshot may hold up pruning
	for left := snap.Bytes; left > 0; left -= uint64(len(part)) {
		if env.Now(ctx).After(due) {
			return idle, ErrSlow
		}
		part = part[:min(left, ChunkBytesMax)]
		if _, err := io.ReadFull(snap.State, part); err != nil {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return idle, fmt.Errorf("statesync: reading the state after %v: %w", snap.After.Header, err)
		}
		if state, err = state.Chunk(&MsgChunk{Part: part}); err != nil {
			return idle, err
		}
	}
	return state.End()
}
