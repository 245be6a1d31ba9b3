package simnet_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// pings lets a node ask another for a sign of life, once.
func pings(ctx context.Context) error {
	w, err := wire(ctx, simnet.Config{Latency: time.Millisecond, Jitter: time.Millisecond, Loss: 0.3})
	if err != nil {
		return err
	}
	rtt := keepalive.NewRTT()
	inner, stop := env.WithCancel(ctx)
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("answer", func(context.Context) error { _ = keepalive.Answer(inner, p2p.Conn{Stream: w.theirs}); return nil })
		s.Go("ping", func(context.Context) error {
			_ = keepalive.Ping(inner, p2p.Conn{Stream: w.mine}, keepalive.Config{RTT: rtt})
			return nil
		})
		defer stop()
		return stm.Do(ctx, func(tx *stm.Tx) error { _, ok := rtt.Last(tx); tx.Check(ok); return nil })
	})
}

// A record names the messages of sessions, and keeping one changes nothing.
func TestRecordNamesMessages(t *testing.T) {
	for seed := range uint64(20) {
		r := sim.Run(seed, pings, sim.Record())
		require.NoError(t, r.Err)
		require.Equal(t, sim.Run(seed, pings).Hash, r.Hash)
		require.Equal(t, sim.Run(seed, pings, sim.Record(), sim.Races()).Record, r.Record)
		ms := r.Record.Messages
		require.GreaterOrEqual(t, len(ms), 2)
		require.Equal(t, []string{"a", "b"}, []string{ms[0].From, ms[0].To})
		require.Regexp(t, "^Ping(, lost . times and sent again)?$", ms[0].Text)
		require.Regexp(t, "^Pong(, lost . times and sent again)?$", ms[1].Text)
		require.Regexp(t, `^Ping \{\w+:\d+\}`, ms[0].Detail)
		require.GreaterOrEqual(t, ms[0].Got, ms[0].Sent)
	}
}
