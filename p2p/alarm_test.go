package p2p_test

import (
	"context"
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

const megabyte = 1 << 20

// patient is a protocol of large questions and answers, in which both sides have the same time limit.
func patient(limit time.Duration) *table.Protocol {
	p := workload{askMax: 2 * megabyte, answerMax: 2 * megabyte}.protocol()
	for i := range p.States {
		if p.States[i].Agency != table.Nobody {
			p.States[i].Timeout = limit
		}
	}
	return p
}

// watched is a stream that counts the reads that a deadline has ended.
type watched struct {
	p2p.Stream
	wakes int
}

func (s *watched) Read(p []byte) (int, error) {
	n, err := s.Stream.Read(p)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		s.wakes++
	}
	return n, err
}

func TestIdleSessionsReleaseLargeBuffersAndThenSleep(t *testing.T) {
	for _, limit := range []time.Duration{table.Forever, 24 * time.Hour} {
		inScope(t, func(ctx context.Context, scope *registry.Scope) error {
			a, b := p2ptest.Pipe(ctx)
			stream := &watched{Stream: b}
			asker := p2p.NewSession(ctx, patient(limit), table.Initiator, p2p.Conn{Stream: a})
			server := p2p.NewSession(ctx, patient(limit), table.Responder, p2p.Conn{Stream: stream})
			resume := stm.NewVar(false)
			scope.Go("server", func(context.Context) error { // it idles in Recv
				return errors.Join(second(server.Recv()), server.Send(&filler{tagAnswer, megabyte}), second(server.Recv()))
			})
			scope.Go("asker", func(ctx context.Context) error { // it idles in Wait
				require.NoError(t, errors.Join(asker.Send(&filler{tagAsk, megabyte}), second(asker.Recv())))
				require.Greater(t, asker.BufferBytes(), megabyte)
				resumed, err := p2p.Wait(ctx, asker, func(tx *stm.Tx) bool { tx.Check(resume.Get(tx)); return true })
				require.True(t, resumed)
				return errors.Join(err, asker.Send(&filler{tag: tagAsk}), asker.Flush())
			})
			require.NoError(t, env.Sleep(ctx, 500*time.Millisecond))
			require.Greater(t, server.BufferBytes(), megabyte)
			require.NoError(t, env.Sleep(ctx, time.Second))
			require.Less(t, asker.BufferBytes()+server.BufferBytes(), 1<<10)
			require.NoError(t, env.Sleep(ctx, time.Hour))
			require.Equal(t, 1, stream.wakes)
			resume.Store(ctx, true)
			return nil
		})
	}
}

func TestWaitKeepsThePipelinedRequestsOfALargeBuffer(t *testing.T) {
	inScope(t, func(ctx context.Context, _ *registry.Scope) error {
		large, small := p2ptest.FrameOf(&filler{tagAsk, megabyte}), p2ptest.FrameOf(&filler{tagAsk, 7})
		stream := &script{chunks: [][]byte{large, append(small[:len(small):len(small)], small[:3]...), small[3:]}}
		s := p2p.NewSession(ctx, patient(table.Forever), table.Responder, p2p.Conn{Stream: stream})
		require.NoError(t, errors.Join(second(s.Recv()), s.Send(&filler{tag: tagAnswer}), second(s.Recv())))
		later := env.NewTimer(ctx, time.Minute)
		require.NoError(t, second(p2p.Wait(ctx, s, func(tx *stm.Tx) bool { tx.Check(later.Fired(tx)); return true })))
		require.Less(t, s.BufferBytes(), 1<<10)
		require.NoError(t, s.Send(&filler{tag: tagAnswer}))
		m, err := s.Recv()
		require.NoError(t, err)
		require.Equal(t, 7, m.(*filler).size)
		return nil
	})
}

// sendInPieces writes a large question, and pauses after each piece. It gives up when the stream fails.
func sendInPieces(ctx context.Context, to io.Writer, pieceBytes int, pause time.Duration) error {
	for frame := p2ptest.FrameOf(&filler{tagAsk, 200 << 10}); len(frame) > 0; {
		n, err := to.Write(frame[:min(pieceBytes, len(frame))])
		if err != nil {
			return nil
		}
		frame = frame[n:]
		if err := env.Sleep(ctx, pause); err != nil {
			return err
		}
	}
	return nil
}

func TestMessageThatHasBegunMustMakeProgress(t *testing.T) {
	for name, c := range map[string]struct {
		pieceBytes int
		pause      time.Duration
		arrives    bool
	}{
		"steady":            {32 << 10, 29 * time.Second, true},
		"in small pieces":   {1200, time.Second, true},
		"dripping":          {1000, time.Second, false},
		"stopped halfway":   {100 << 10, time.Hour, false},
		"stopped at a byte": {1, time.Hour, false},
	} {
		for _, limit := range []time.Duration{table.Forever, time.Hour} {
			inScope(t, func(ctx context.Context, scope *registry.Scope) error {
				mine, theirs := p2ptest.Pipe(ctx)
				scope.Go("peer", func(ctx context.Context) error {
					return errors.Join(env.Sleep(ctx, 10*time.Minute), sendInPieces(ctx, theirs, c.pieceBytes, c.pause))
				})
				begins := env.Now(ctx).Add(10 * time.Minute)
				err := second(p2p.NewSession(ctx, patient(limit), table.Responder, p2p.Conn{Stream: mine}).Recv())
				if c.arrives {
					require.NoError(t, err, name)
					return nil
				}
				require.Equal(t, p2p.Timeout, kind(err), name)
				require.WithinRange(t, env.Now(ctx), begins.Add(30*time.Second), begins.Add(32*time.Second), name)
				return nil
			})
		}
	}
}

// Small messages that always end inside the next one bring less than 32 KiB in the limit.
func TestEachMessageHasItsOwnLimitOnProgress(t *testing.T) {
	inScope(t, func(ctx context.Context, scope *registry.Scope) error {
		mine, theirs := p2ptest.Pipe(ctx)
		frame := p2ptest.FrameOf(blob(9))
		scope.Go("peer", func(ctx context.Context) error {
			err := second(theirs.Write(frame[:1]))
			for range 5 {
				err = errors.Join(err, env.Sleep(ctx, 20*time.Second), second(theirs.Write(append(frame[1:], frame[0]))))
			}
			return err
		})
		p := blobs(64)
		p.States[0].Timeout = table.Forever
		s := p2p.NewSession(ctx, p, table.Initiator, p2p.Conn{Stream: mine})
		for range 5 {
			require.NoError(t, second(s.Recv()))
		}
		return nil
	})
}

// vanished is a stream whose peer answers no probe.
type vanished struct{ p2p.Stream }

func (vanished) Probe() error { return p2p.ErrGone }

func TestStalledMessageOfAPeerThatIsGoneBlamesNobody(t *testing.T) {
	inScope(t, func(ctx context.Context, _ *registry.Scope) error {
		mine, theirs := p2ptest.Pipe(ctx)
		require.NoError(t, second(theirs.Write([]byte{0})))
		s := p2p.NewSession(ctx, patient(table.Forever), table.Responder, p2p.Conn{Stream: vanished{mine}})
		require.Equal(t, p2p.ErrGone, second(s.Recv()))
		return nil
	})
}

func TestAlarmDoesNotCutCloseShort(t *testing.T) {
	inScope(t, func(ctx context.Context, _ *registry.Scope) error {
		mine, theirs := p2ptest.Pipe(ctx)
		require.NoError(t, second(theirs.Write(p2ptest.FrameOf(&filler{tagAsk, 1000})))) // it takes several reads
		s := p2p.NewSession(ctx, patient(table.Forever), table.Responder, p2p.Conn{Stream: mine})
		require.NoError(t, second(s.Recv()))
		began := env.Now(ctx)
		require.ErrorIs(t, s.Close(time.Hour), os.ErrDeadlineExceeded)
		require.Equal(t, time.Hour, env.Since(ctx, began))
		return nil
	})
}

// throttled is a stream that pauses before each read and puts off its deadline by as much, as those of package account do.
type throttled struct {
	p2p.Stream
	pause    func() time.Duration
	deadline time.Time
}

func (s *throttled) SetReadDeadline(t time.Time) error {
	s.deadline = t
	return s.Stream.SetReadDeadline(t)
}

func (s *throttled) Read(p []byte) (int, error) {
	if err := s.SetReadDeadline(s.deadline.Add(s.pause())); err != nil {
		return 0, err
	}
	return s.Stream.Read(p)
}

// The peer is silent until the limit is armed, and then sends in pieces. Our pauses alone exceed the limit.
func TestOwnThrottlingDoesNotUseUpTheLimit(t *testing.T) {
	const pause = 10 * time.Second
	for _, limit := range []time.Duration{time.Minute, 2 * time.Minute} {
		inScope(t, func(ctx context.Context, scope *registry.Scope) error {
			mine, theirs := p2ptest.Pipe(ctx)
			scope.Go("peer", func(ctx context.Context) error {
				return errors.Join(env.Sleep(ctx, limit/2), sendInPieces(ctx, theirs, 10<<10, pause+2*time.Second))
			})
			stream := &throttled{Stream: mine, pause: func() time.Duration {
				require.NoError(t, env.Sleep(ctx, pause))
				return pause
			}}
			began := env.Now(ctx)
			require.NoError(t, second(p2p.NewSession(ctx, patient(limit), table.Responder, p2p.Conn{Stream: stream}).Recv()))
			require.Greater(t, env.Since(ctx, began), 2*limit)
			return nil
		})
	}
}
