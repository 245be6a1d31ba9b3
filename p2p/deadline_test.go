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
	"github.com/synodkit/synod/sim/simnet"
)

// limited is a protocol with a state for each limit. The responder moves to one by sending its index as the tag.
func limited(limits []time.Duration) *table.Protocol {
	p := &table.Protocol{Name: "limited", Version: 1}
	var all []table.StateID
	for _, limit := range limits {
		all = append(all, table.StateID(limit.String()))
	}
	for i, id := range all {
		p.States = append(p.States, table.State{Name: id, Agency: table.Responder, BytesMax: 1, Timeout: limits[i]})
		p.Messages = append(p.Messages, table.MessageSpec{Tag: byte(i), From: all, To: id, New: func() table.Message { return &filler{} }})
	}
	p.Initial = all[0]
	return p
}

// Two messages come in time, each early or at the last moment. Then the peer is silent.
func TestEachWaitHasItsOwnLimitWhateverCameBefore(t *testing.T) {
	limits := []time.Duration{8 * time.Second, time.Hour, table.Forever}
	delays := func(state int) []time.Duration {
		return []time.Duration{0, time.Second, min(limits[state], 100*time.Hour) - 1}
	}
	try := func(states []int, delays []time.Duration) {
		inScope(t, func(ctx context.Context, scope *registry.Scope) error {
			mine, theirs := p2ptest.Pipe(ctx)
			scope.Go("peer", func(ctx context.Context) (err error) {
				for i, state := range states {
					err = errors.Join(err, env.Sleep(ctx, delays[i]), second(theirs.Write(p2ptest.Frame(byte(state)))))
				}
				return err
			})
			s := p2p.NewSession(ctx, limited(limits), table.Initiator, p2p.Conn{Stream: mine})
			if err := errors.Join(second(s.Recv()), second(s.Recv())); err != nil {
				return err
			}
			began, limit := env.Now(ctx), limits[states[1]]
			err := second(s.Recv())
			took := env.Since(ctx, began)
			return check(kind(err) == p2p.Timeout && took >= limit && took <= limit*5/4, "%v after %v: ended after %v by %v", states, delays, took, err)
		})
	}
	for middle := range limits {
		for _, first := range delays(0) {
			for _, next := range delays(middle) {
				try([]int{middle, 0}, []time.Duration{first, next})
				try([]int{middle, 1}, []time.Duration{first, next})
			}
		}
	}
}

func TestDrippingBytesDoNotExtendALimit(t *testing.T) {
	inScope(t, func(ctx context.Context, scope *registry.Scope) error {
		mine, theirs := p2ptest.Pipe(ctx)
		const text = "a byte in every second"
		scope.Go("peer", func(ctx context.Context) error {
			for _, b := range p2ptest.FrameOf(&Echoed{word{Text: text}}) {
				_, _ = theirs.Write([]byte{b}) // it fails after the violation
				require.NoError(t, env.Sleep(ctx, time.Second))
			}
			return nil
		})
		err := ask(start(ctx, table.Initiator, mine), text)
		return check(kind(err) == p2p.Timeout, "ended by %v", err)
	})
}

func TestCloseWaitsForExactlyItsLimit(t *testing.T) {
	inScope(t, func(ctx context.Context, _ *registry.Scope) error {
		mine, _ := p2ptest.Pipe(ctx)
		began := env.Now(ctx)
		require.ErrorIs(t, start(ctx, table.Initiator, mine).Close(time.Hour), os.ErrDeadlineExceeded)
		require.Equal(t, time.Hour, env.Since(ctx, began))
		return nil
	})
}

func TestEachWriteHasItsOwnLimit(t *testing.T) {
	inScope(t, func(ctx context.Context, scope *registry.Scope) error {
		mine, theirs := simnet.NewLink(ctx, simnet.Config{WindowBytes: 3}).Pipe()
		scope.Go("reader", func(ctx context.Context) (err error) {
			for range 3 {
				err = errors.Join(err, env.Sleep(ctx, 30*time.Second-1), second(io.ReadFull(theirs, p2ptest.FrameOf(blob(9)))))
			}
			return err
		})
		s := p2p.NewSession(ctx, blobs(64), table.Responder, p2p.Conn{Stream: mine})
		for range 3 {
			require.NoError(t, errors.Join(s.Send(blob(9)), s.Flush()))
		}
		began := env.Now(ctx)
		require.Equal(t, p2p.Stalled, kind(errors.Join(s.Send(blob(9)), s.Flush())))
		require.WithinRange(t, env.Now(ctx), began.Add(30*time.Second), began.Add(37500*time.Millisecond))
		return nil
	})
}

// sipping is a stream that takes only so many bytes before each deadline.
type sipping struct {
	script
	bytes int
}

func (s *sipping) Write(p []byte) (int, error) {
	if len(p) > s.bytes {
		return s.bytes, os.ErrDeadlineExceeded
	}
	return len(p), nil
}

func TestReaderMustTakeAWholeWriteWithinEachLimit(t *testing.T) {
	const write = 32<<10 - 64
	for bytes, want := range map[int]p2p.ViolationKind{write: 0, write - 1: p2p.Stalled} {
		s := p2p.NewSession(t.Context(), blobs(1<<20), table.Responder, p2p.Conn{Stream: &sipping{bytes: bytes}})
		err := s.Send(blob(5 * write))
		require.Equal(t, want, kind(err), "%d bytes", bytes)
		require.Equal(t, want == 0, err == nil, "%d bytes: %v", bytes, err)
	}
}

// present is a stream whose peer answers every probe.
type present struct {
	p2p.Stream
	probed func()
}

func (s present) Probe() error {
	s.probed()
	return nil
}

func TestLastMomentLasts100Milliseconds(t *testing.T) {
	inScope(t, func(ctx context.Context, _ *registry.Scope) error {
		mine, _ := p2ptest.Pipe(ctx)
		var probes []time.Time
		s := start(ctx, table.Initiator, present{mine, func() { probes = append(probes, env.Now(ctx)) }})
		require.Equal(t, p2p.Timeout, kind(ask(s, "")))
		require.Equal(t, 100*time.Millisecond, env.Since(ctx, probes[0]))
		return nil
	})
}

// unbounded is a stream that accepts only some deadlines.
type unbounded struct {
	probed
	accepted int
}

func (s *unbounded) SetWriteDeadline(t time.Time) error { return s.SetReadDeadline(t) }

func (s *unbounded) SetReadDeadline(time.Time) error {
	s.accepted--
	if s.accepted == -1 {
		return errWhy
	}
	return nil
}

func TestFailureOfTheTransportBlamesNobody(t *testing.T) {
	silent, stalled := probed{failing: failing{read: os.ErrDeadlineExceeded}}, probed{failing: failing{write: os.ErrDeadlineExceeded}}
	for name, stream := range map[string]p2p.Stream{
		"a write":             &failing{write: errWhy},
		"the tick of a write": &unbounded{stalled, 0},
		"its limit":           &unbounded{stalled, 1},
		"the tick of a read":  &unbounded{silent, 1},
		"the limit of a read": &unbounded{silent, 2},
		"the last moment":     &unbounded{silent, 3},
	} {
		require.Equal(t, errWhy, ask(start(t.Context(), table.Initiator, stream), ""), name)
	}
	require.Equal(t, errWhy, start(t.Context(), table.Initiator, &unbounded{silent, 0}).Close(time.Second))
}

func TestWriteThatIsCancelledAtItsLimitBlamesNobody(t *testing.T) {
	ctx, cancel := env.WithCancelCause(t.Context())
	s := start(ctx, table.Initiator, &failing{write: os.ErrDeadlineExceeded})
	cancel(errWhy)
	require.ErrorIs(t, ask(s, ""), errWhy)
}
