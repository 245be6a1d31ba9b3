package keepalive

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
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
