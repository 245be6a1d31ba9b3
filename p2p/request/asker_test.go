package request

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/sim"
)

func TestAskerBlamesAWrongAnswerButNotItsOwnKind(t *testing.T) {
	wrong := errors.New("wrong")
	var reported []error
	report := func(_ context.Context, v *p2p.Violation) { reported = append(reported, v) }
	mine, _ := p2ptest.Pipe(t.Context())
	err := balances.Start(t.Context(), p2p.Conn{Stream: mine, Report: report}).Invalid(wrong)
	require.ErrorIs(t, err, wrong)
	require.Equal(t, []error{err}, reported)

	mute := balances
	mute.AnswerBytes = 0
	_, err = mute.Start(t.Context(), p2p.Conn{Stream: mine}).Ask(balanceOf{})
	require.ErrorContains(t, err, "AnswerBytes 0")
}

func TestEachSideWaitsFiveSecondsForThePeersEnd(t *testing.T) {
	for name, side := range map[string]func(ctx context.Context, mine, theirs p2p.Stream) error{
		"Close": func(ctx context.Context, mine, _ p2p.Stream) error {
			return balances.Start(ctx, p2p.Conn{Stream: mine}).Close()
		},
		"Serve": func(ctx context.Context, mine, theirs p2p.Stream) error {
			_, err := theirs.Write(p2ptest.FrameOf(new(done)))
			return errors.Join(err, balances.Serve(ctx, p2p.Conn{Stream: mine}, nil))
		},
	} {
		report := sim.Run(1, func(ctx context.Context) error {
			mine, theirs := p2ptest.Pipe(ctx)
			return side(ctx, mine, theirs)
		})
		require.ErrorIs(t, report.Err, os.ErrDeadlineExceeded, name)
		require.Equal(t, 5*time.Second, report.Elapsed, name)
	}
}

func TestAnswerIsDueWithinTheKindsTime(t *testing.T) {
	report := sim.Run(1, func(ctx context.Context) error {
		mine, _ := p2ptest.Pipe(ctx)
		_, err := balances.Start(ctx, p2p.Conn{Stream: mine}).Ask(balanceOf{})
		return err
	})
	require.ErrorAs(t, report.Err, new(*p2p.Violation))
	require.GreaterOrEqual(t, report.Elapsed, balances.Within)
	require.LessOrEqual(t, report.Elapsed, balances.Within*5/4)
}
