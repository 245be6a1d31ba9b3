package p2p_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
)

// withEchoSource runs f with a source whose peer echoes.
func withEchoSource(t *testing.T, f func(ctx context.Context, src *p2p.Source)) {
	inScope(t, func(ctx context.Context, s *registry.Scope) error {
		mine, theirs := link(ctx).Pipe()
		s.Go("responder", func(ctx context.Context) error {
			_ = echo(ctx, p2p.Conn{Stream: theirs}) // the source sees how it ends
			return nil
		})
		f(ctx, p2p.NewSource(s.Go, start(ctx, table.Initiator, mine), 1))
		return nil
	})
}

func TestSourceSendsOnlyAfterAllThatCameWasTaken(t *testing.T) {
	withEchoSource(t, func(ctx context.Context, src *p2p.Source) {
		for range 2 {
			require.NoError(t, errors.Join(src.Send(ctx, &Say{}), env.Sleep(ctx, time.Second)))
			require.ErrorContains(t, src.Send(ctx, &Say{}), "not ours")
			require.NoError(t, second(stm.Atomically(ctx, src.Take)))
		}
		require.NoError(t, errors.Join(src.Send(ctx, &Bye{}), src.Close(ctx, time.Second)))
	})
}

func TestFailedSendEndsTheSource(t *testing.T) {
	withEchoSource(t, func(ctx context.Context, src *p2p.Source) {
		failure := src.Send(ctx, &unencodable{})
		require.ErrorIs(t, failure, errWhy)
		require.ErrorIs(t, second(stm.Atomically(ctx, src.Take)), errWhy)
		require.ErrorIs(t, src.Close(ctx, time.Second), errWhy)
	})
}

func TestSourceWritesOurLastMessageBeforeClose(t *testing.T) {
	inScope(t, func(ctx context.Context, s *registry.Scope) error {
		stream := &script{}
		src := p2p.NewSource(s.Go, start(ctx, table.Initiator, stream), 1)
		require.NoError(t, src.Send(ctx, &Bye{}))
		require.Equal(t, p2ptest.FrameOf(&Bye{}), stream.wrote)
		return src.Close(ctx, 0)
	})
}

func TestAfterOurLastMessageASourceEndsAtClose(t *testing.T) {
	withEchoSource(t, func(ctx context.Context, src *p2p.Source) {
		require.NoError(t, src.Send(ctx, &Bye{}))
		short, cancel := env.WithTimeout(ctx, time.Second)
		defer cancel()
		require.ErrorIs(t, second(stm.Atomically(short, src.Take)), context.DeadlineExceeded)
		require.NoError(t, src.Close(ctx, time.Second))
		require.Equal(t, prop.ErrClosed, second(stm.Atomically(ctx, src.Take)))
		require.ErrorContains(t, src.Send(ctx, &Say{}), "not ours")
	})
}

func TestSourceClosesOnlyOnceItsTaskHasLeftTheSession(t *testing.T) {
	inScope(t, func(ctx context.Context, s *registry.Scope) error {
		slow := func(*p2p.Session, table.Step) error { return env.Sleep(ctx, time.Minute) }
		p := numbers(new(atomic.Int64))
		p.Initial = "Busy"
		conn := p2p.Conn{Stream: &script{chunks: [][]byte{p2ptest.FrameOf(&Echoed{})}}, Tap: slow}
		began := env.Now(ctx)
		src := p2p.NewSource(s.Go, p2p.NewSession(ctx, p, table.Initiator, conn), 2)
		require.NoError(t, env.Sleep(ctx, time.Second))
		short, cancel := env.WithTimeout(ctx, time.Second)
		defer cancel()
		require.ErrorIs(t, src.Close(short, 0), context.DeadlineExceeded)
		_ = src.Close(ctx, 0)
		require.Equal(t, time.Minute, env.Since(ctx, began))
		return nil
	})
}
