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

func TestAskerWaitsFiveSecondsForThePeersEnd(t *testing.T) {
	report := sim.Run(1, func(ctx context.Context) error {
		mine, _ := p2ptest.Pipe(ctx)
		return balances.Start(ctx, p2p.Conn{Stream: mine}).Close()
	})
	require.ErrorIs(t, report.Err, os.ErrDeadlineExceeded)
	require.Equal(t, 5*time.Second, report.Elapsed)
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
