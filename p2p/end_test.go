package p2p_test

import (
	"context"
	"errors"
	"io"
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

// ending is a stream that remembers how it was ended.
type ending struct {
	script
	resets   []p2p.Code
	watched  bool
	closeErr error
}

func (s *ending) Reset(code p2p.Code) { s.resets = append(s.resets, code) }
func (s *ending) CloseWrite() error   { return s.closeErr }
func (s *ending) Watch()              { s.watched = true }

// Gone reports the peer's end only once the stream is watched, as a real transport's does.
func (s *ending) Gone(*stm.Tx) error {
	if s.watched {
		return s.end
	}
	return nil
}

func waitOnce(ctx context.Context, s *p2p.Session) error {
	return second(p2p.Wait(ctx, s, func(*stm.Tx) bool { return true }))
}

func TestEndedSessionRepeatsItsErrorAndLeavesTheStreamAlone(t *testing.T) {
	answer := p2ptest.FrameOf(&Echoed{})
	exchange := func(_ context.Context, s *p2p.Session) error { return ask(s, "") }
	bye := func(_ context.Context, s *p2p.Session) error { return errors.Join(s.Send(&Bye{}), s.Close(0)) }
	closeEarly := func(_ context.Context, s *p2p.Session) error { return errors.Join(s.Send(&Say{}), s.Close(0)) }
	for name, c := range map[string]struct {
		stream ending
		end    func(context.Context, *p2p.Session) error
		cause  error
		kind   p2p.ViolationKind
	}{
		"the peer ends between frames":  {end: exchange, cause: io.EOF},
		"a reset inside a frame":        {stream: ending{script: script{chunks: [][]byte{answer[:6]}, end: errWhy}}, end: exchange, cause: errWhy},
		"the peer ends during a Wait":   {stream: ending{script: script{end: io.EOF}}, end: waitOnce, cause: io.EOF},
		"our half cannot be closed":     {stream: ending{closeErr: errWhy}, end: bye, cause: errWhy},
		"closed while the peer answers": {stream: ending{script: script{chunks: [][]byte{answer}}}, end: closeEarly},
		"bytes after the last message":  {stream: ending{script: script{chunks: [][]byte{answer}}}, end: bye, kind: p2p.OutOfAgency},
		"a whole frame above the limit": {
			stream: ending{script: script{chunks: [][]byte{p2ptest.FrameOf(&Echoed{word{Text: string(make([]byte, 61))}})}}},
			end:    exchange, kind: p2p.Oversize,
		},
	} {
		inScope(t, func(outer context.Context, _ *registry.Scope) error {
			ctx, cancel := env.WithCancel(outer)
			defer cancel()
			reports := 0
			conn := p2p.Conn{Stream: &c.stream, Report: func(context.Context, *p2p.Violation) { reports++ }}
			s := p2p.NewSession(ctx, pipelined(), table.Initiator, conn)
			err := c.end(ctx, s)
			require.Error(t, err, name)
			require.Equal(t, c.kind, kind(err), name)
			if c.cause != nil {
				require.ErrorIs(t, err, c.cause, name)
			}
			wantCode, wantReports := p2p.CodeShutdown, 0
			if c.kind != 0 {
				wantCode, wantReports = p2p.CodeViolation, 1
			}
			require.Equal(t, wantCode, c.stream.resets[0], name)

			c.stream = ending{}
			cancel()
			require.NoError(t, env.Sleep(outer, time.Second))
			for _, again := range []error{
				s.Send(&Say{}), s.Ahead(&Say{}), second(s.Recv()), s.Flush(), waitOnce(outer, s),
				s.Invalid(errUndone), s.Turn().Misfit(&Say{}), s.Close(0),
			} {
				require.ErrorIs(t, err, again, name)
			}
			require.Equal(t, ending{}, c.stream, name)
			require.Equal(t, wantReports, reports, name)
			return nil
		})
	}
}

func TestSessionThatIsClosedInOrderFreesItsStream(t *testing.T) {
	stream := &ending{}
	s := start(t.Context(), table.Initiator, stream)
	require.NoError(t, s.Close(0))
	require.NoError(t, s.Close(0))
	require.Len(t, stream.resets, 1)
	require.ErrorContains(t, s.Send(&Say{}), "session closed")
}

// The frames are buffered when the session ends, or when agency is no longer the peer's.
func TestNothingIsReadyOrReceivedUnlessThePeerHasAgency(t *testing.T) {
	say, bye := p2ptest.FrameOf(&Say{}), p2ptest.FrameOf(&Bye{})
	for name, first := range map[string][]byte{"we have agency": say, "nobody has": bye} {
		s := start(t.Context(), table.Responder, &script{chunks: [][]byte{append(first, say...)}})
		require.False(t, s.Ready(), name)
		require.NoError(t, second(s.Recv()), name)
		require.False(t, s.Ready(), name)
		err := second(s.Recv())
		require.ErrorContains(t, err, "Recv by the responder", name)
		require.Zero(t, kind(err), name)
	}
}

func TestWaitReturnsTheResultOfItsTransaction(t *testing.T) {
	result, err := p2p.Wait(t.Context(), echoing(), func(*stm.Tx) bool { return true })
	require.NoError(t, err)
	require.True(t, result)
}

func TestCancelledWaitEndsItsSession(t *testing.T) {
	ctx, cancel := env.WithCancelCause(t.Context())
	s := start(ctx, table.Initiator, &script{})
	cancel(errWhy)
	_, err := p2p.Wait(ctx, s, func(tx *stm.Tx) bool {
		tx.Retry()
		return false
	})
	require.ErrorIs(t, err, errWhy)
	require.Equal(t, err, s.Send(&Say{}))
}

func TestViolationIsReportedEvenAfterACancellation(t *testing.T) {
	ctx, cancel := env.WithCancel(t.Context())
	var states []table.StateID
	report := func(ctx context.Context, v *p2p.Violation) {
		require.NoError(t, ctx.Err())
		states = append(states, v.State)
	}
	fresh := p2p.NewSession(ctx, Echo(), table.Initiator, p2p.Conn{Stream: &script{}, Report: report})
	answered := p2p.NewSession(ctx, Echo(), table.Initiator, p2p.Conn{Stream: &answering{answer: p2ptest.FrameOf(&Echoed{})}, Report: report})
	require.NoError(t, errors.Join(ask(answered, ""), answered.Send(&Bye{})))
	cancel()
	require.Equal(t, p2p.Invalid, kind(fresh.Invalid(errWhy)))
	require.Equal(t, p2p.Invalid, kind(answered.Invalid(errWhy)))
	require.Equal(t, []table.StateID{"Idle", "Busy"}, states, "the initial state, and that of the last received message")
}

// hasty is a stream that returns its last bytes together with its end.
type hasty struct{ script }

func (s *hasty) Read(p []byte) (int, error) {
	n, _ := s.script.Read(p)
	return n, io.EOF
}

func TestMessageThatComesWithTheEndIsReceived(t *testing.T) {
	s := start(t.Context(), table.Responder, &hasty{script{chunks: [][]byte{p2ptest.FrameOf(&Bye{})}}})
	require.NoError(t, second(s.Recv()))

	s = start(t.Context(), table.Initiator, &hasty{script{chunks: [][]byte{{0}}}})
	require.NoError(t, s.Send(&Bye{}))
	require.Equal(t, p2p.OutOfAgency, kind(s.Close(0)))
}
