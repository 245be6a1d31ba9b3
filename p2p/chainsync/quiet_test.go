package chainsync

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
)

// untilTimeout runs Follow against a server, and returns the state that has timed out and what both sides have reported.
func untilTimeout(t *testing.T, serve func(context.Context, p2p.Conn) error) (state table.StateID, reported []*p2p.Violation) {
	report := func(_ context.Context, v *p2p.Violation) { reported = append(reported, v) }
	var ended error
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		a, b := pipe(ctx)
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("server", func(ctx context.Context) error {
				_ = serve(ctx, p2p.Conn{Peer: "client", Stream: b, Report: report}) // the client resets the stream
				return nil
			})
			ended = Follow(ctx, p2p.Conn{Peer: "peer", Stream: a, Report: report}, clientOf(newNode(chainUpTo(3))))
			return nil
		})
	}).Err)
	var v *p2p.Violation
	require.ErrorAs(t, ended, &v)
	require.Equal(t, p2p.Timeout, v.Kind)
	return v.State, reported
}

// The server sees the same as from a client of an earlier release, which also resets the stream after an hour.
func TestQuietHourIsReportedByNeitherSide(t *testing.T) {
	state, reported := untilTimeout(t, func(ctx context.Context, c p2p.Conn) error { return Serve(ctx, c, newNode(chainUpTo(3)).follower()) })
	require.Equal(t, stateMustReply, state)
	require.Empty(t, reported)
}

func TestOtherTimeoutIsReported(t *testing.T) {
	state, reported := untilTimeout(t, func(context.Context, p2p.Conn) error { return nil })
	require.Equal(t, stateIntersect, state)
	require.Len(t, reported, 1)
}

func TestServeWaitsFiveSecondsForThePeersEnd(t *testing.T) {
	report := sim.Run(1, func(ctx context.Context) error {
		mine, theirs := p2ptest.Pipe(ctx)
		_, err := theirs.Write(p2ptest.FrameOf(&MsgDone{}))
		return errors.Join(err, Serve(ctx, p2p.Conn{Stream: mine}, nil))
	})
	require.ErrorIs(t, report.Err, os.ErrDeadlineExceeded)
	require.Equal(t, 5*time.Second, report.Elapsed)
}
