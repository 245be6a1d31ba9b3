package keepalive

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/sim/simnode"
)

func TestStepOfTheClockDelaysNoPing(t *testing.T) {
	for _, step := range []time.Duration{time.Hour, -time.Hour} {
		pings := 0
		report := sim.Run(1, func(ctx context.Context) error {
			a, b := simnet.NewLink(ctx, simnet.Config{Latency: time.Millisecond}).Pipe()
			config := Config{Tracer: func(context.Context, Answered) { pings++ }}
			pinger, answerer := simnode.New(ctx, "pinger", simnode.Clock{}), simnode.New(ctx, "answerer", simnode.Clock{})
			pinger.UseMonotonicClock()
			err := errors.Join(
				pinger.Start(ctx, func(ctx context.Context) error { return Ping(ctx, p2p.Conn{Stream: a}, config) }),
				answerer.Start(ctx, func(ctx context.Context) error { return Answer(ctx, p2p.Conn{Stream: b}) }),
				env.Sleep(ctx, 65*time.Second))
			pinger.StepClock(step)
			pings = 0
			return errors.Join(err, env.Sleep(ctx, 20*everyDefault), pinger.Crash(ctx), answerer.Crash(ctx))
		})
		require.NoError(t, report.Err)
		assert.Equal(t, 20, pings, "after a step of %v", step)
	}
}

func TestClockThatIsSetBackGivesNoNegativeRoundTrip(t *testing.T) {
	var answers []Answered
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		a, b := simnet.NewLink(ctx, simnet.Config{Latency: time.Second}).Pipe()
		config := Config{Tracer: func(_ context.Context, a Answered) { answers = append(answers, a) }}
		pinger, answerer := simnode.New(ctx, "pinger", simnode.Clock{}), simnode.New(ctx, "answerer", simnode.Clock{})
		err := errors.Join(
			pinger.Start(ctx, func(ctx context.Context) error { return Ping(ctx, p2p.Conn{Stream: a}, config) }),
			answerer.Start(ctx, func(ctx context.Context) error { return Answer(ctx, p2p.Conn{Stream: b}) }),
			env.Sleep(ctx, time.Second))
		pinger.StepClock(-time.Hour)
		return errors.Join(err, env.Sleep(ctx, 2*time.Second), pinger.Crash(ctx), answerer.Crash(ctx))
	}).Err)
	require.Equal(t, []Answered{{}}, answers)
}

func TestAnswerWaitsFiveSecondsForThePeersEnd(t *testing.T) {
	report := sim.Run(1, func(ctx context.Context) error {
		mine, theirs := p2ptest.Pipe(ctx)
		_, err := theirs.Write(p2ptest.FrameOf(&MsgDone{}))
		return errors.Join(err, Answer(ctx, p2p.Conn{Stream: mine}))
	})
	require.ErrorIs(t, report.Err, os.ErrDeadlineExceeded)
	require.Equal(t, 5*time.Second, report.Elapsed)
}
