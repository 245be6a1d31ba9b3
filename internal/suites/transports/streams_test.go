package transports_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
)

const spoken = "/suite/1"

// connectedScript returns a script that begins when b has dialled a.
func connectedScript(run func(context.Context, pair) error) script {
	return script{protocols: []string{spoken}, run: func(ctx context.Context, p pair) error {
		if _, err := p.b.Connect(ctx, p.addrOfA); err != nil {
			return err
		}
		return run(ctx, p)
	}}
}

// open returns b's end of a new stream, and a's.
func (p pair) open(ctx context.Context) (ours, theirs p2p.Stream, err error) {
	ctx, cancel := env.WithTimeout(ctx, patience)
	defer cancel()
	ours, err = p.b.Open(ctx, p.a.Self(), spoken)
	if err != nil {
		return nil, nil, err
	}
	in, err := p.a.Accept(ctx)
	return ours, in.Stream, err
}

// moveBesideUnread fills so many streams that nobody reads, and then sends more than any window on another.
func (p pair) moveBesideUnread(ctx context.Context, unread int) error {
	const fillTime = 100 * time.Millisecond // on a busy machine the streams may hold less, which fails nothing
	data := make([]byte, 2<<20)
	ours, theirs, err := p.open(ctx)
	if err != nil {
		return err
	}
	var streams []p2p.Stream
	for range unread {
		s, _, err := p.open(ctx)
		if err != nil {
			return err
		}
		streams = append(streams, s)
	}
	for _, s := range streams {
		if err := s.SetWriteDeadline(env.Now(ctx).Add(fillTime)); err != nil {
			return err
		}
		if _, err := s.Write(data); !errors.Is(err, os.ErrDeadlineExceeded) {
			return fmt.Errorf("a write that nobody reads returns %v", err)
		}
	}
	defer ours.Reset(p2p.CodeShutdown)
	p.scope.Go("writer", func(context.Context) error {
		_, _ = ours.Write(data) // the reader judges
		return nil
	})
	if err := theirs.SetReadDeadline(env.Now(ctx).Add(patience)); err != nil {
		return err
	}
	_, err = io.CopyN(io.Discard, theirs, int64(len(data)))
	return err
}

func TestStreamMovesBesideUnreadOnes(t *testing.T) {
	onEveryNetwork(t, func() script {
		return connectedScript(func(ctx context.Context, p pair) error {
			return p.moveBesideUnread(ctx, 8)
		})
	})
}

func TestUnspokenProtocolGivesErrProtocol(t *testing.T) {
	onEveryNetwork(t, func() script {
		return connectedScript(func(ctx context.Context, p pair) error {
			p.scope.Go("a", func(ctx context.Context) error { return mesh.Run(ctx, mesh.Config{Network: p.a}) })
			unspoken := doubling(patience)
			stream, err := p.b.Open(ctx, p.a.Self(), unspoken.Protocol().ID())
			if err != nil {
				return err
			}
			asker := unspoken.Start(ctx, p2p.Conn{Stream: stream})
			_, err = asker.Ask(1)
			_ = asker.Close()
			if !errors.Is(err, p2p.ErrProtocol) {
				return fmt.Errorf("the question returns %v", err)
			}
			return nil
		})
	})
}

// greet answers each stream of a with one byte, and frees it when the peer does.
func (p pair) greet(ctx context.Context) error {
	return mesh.Accept(ctx, p.a, func(in p2p.Incoming) {
		p.scope.Go("greet", func(ctx context.Context) error {
			env.AfterFunc(ctx, func() { in.Stream.Reset(p2p.CodeShutdown) })
			defer in.Stream.Reset(p2p.CodeShutdown)
			_, _ = in.Stream.Write([]byte{1})
			_, _ = in.Stream.Read(make([]byte, 1))
			return nil
		})
	})
}

// openGreeted returns a stream that a has accepted. It tries again, since libp2p's identify takes a
// stream for a moment, and streams are freed in the background.
func (p pair) openGreeted(ctx context.Context) (p2p.Stream, error) {
	ctx, cancel := env.WithTimeout(ctx, patience)
	defer cancel()
	for {
		s, err := p.b.Open(ctx, p.a.Self(), spoken)
		if err == nil {
			if _, err = s.Read(make([]byte, 1)); err == nil {
				return s, nil
			}
			s.Reset(p2p.CodeShutdown)
		}
		if env.Sleep(ctx, 10*time.Millisecond) != nil {
			return nil, err
		}
	}
}

func TestStreamBeyondTheLimitIsRefused(t *testing.T) {
	onEveryNetwork(t, func() script {
		return connectedScript(func(ctx context.Context, p pair) (err error) {
			p.scope.Go("a", p.greet)
			var last p2p.Stream
			for i := range streamsPeerMax {
				if last, err = p.openGreeted(ctx); err != nil {
					return fmt.Errorf("stream %d: %w", i+1, err)
				}
			}
			if _, err := p.b.Open(ctx, p.a.Self(), spoken); err == nil {
				return fmt.Errorf("stream %d has opened", streamsPeerMax+1)
			}
			last.Reset(p2p.CodeShutdown)
			_, err = p.openGreeted(ctx)
			return err
		})
	})
}
