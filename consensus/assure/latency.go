package assure

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
)

const (
	warmUp  = 10 // heights before the measurement, while sessions open
	samples = 10
)

// Latencies returns simulations without faults, in which every decision must take exactly s.Delays.
func (s Suite) Latencies() Simulations {
	all := Simulations{}
	for n := 4; n <= 7 && s.Delays > 0; n++ {
		c := Cluster{Protocol: s.Protocol, Members: n, Configure: s.Configure}
		all[fmt.Sprintf("%d validators: %d for a decision", n, s.Delays)] = func(seed uint64) *sim.Report {
			return sim.Run(seed, func(ctx context.Context) error { return c.Run(ctx, s.measure) })
		}
	}
	maps.Copy(all, s.MoreLatencies)
	return all
}

func (s Suite) measure(ctx context.Context, n *Network) error {
	if _, traits := s.Protocol.Describe(); traits.Log {
		return n.TimeCalls(ctx, s.Delays, func(log *host.Log) error { _, err := log.Propose(ctx, []byte("x")); return err })
	}
	if err := n.Reach(ctx, warmUp+samples); err != nil {
		return err
	}
	for height := uint64(warmUp + 1); height <= warmUp+samples; height++ {
		r := n.history[height]
		if r == nil || len(r.value) < 8 {
			return fmt.Errorf("%w: height %d has no payload of the default application", ErrSpec, height)
		}
		if err := n.took(r.last-time.Duration(binary.BigEndian.Uint64(r.value)), s.Delays); err != nil {
			return fmt.Errorf("height %d: %w", height, err)
		}
	}
	return nil
}

// TimeCalls makes ten calls on the settled leader of a log, with pauses between them. It returns
// [ErrLatency] unless each takes exactly so many message delays.
func (n *Network) TimeCalls(ctx context.Context, delays int, call func(*host.Log) error) error {
	log, err := n.Leader(ctx)
	for i, pause := 0, timeout; i < samples && err == nil; i, pause = i+1, 7*n.cluster.Latency+n.cluster.Latency/13 {
		if err := env.Sleep(ctx, pause); err != nil {
			return err
		}
		began := env.Now(ctx)
		if err = call(log); err == nil {
			err = n.took(env.Since(ctx, began), delays)
		}
	}
	return err
}

func (n *Network) took(d time.Duration, delays int) error {
	if unit := n.cluster.Latency; d != time.Duration(delays)*unit {
		return fmt.Errorf("%w: %g message delays instead of %d", ErrLatency, float64(d)/float64(unit), delays)
	}
	return nil
}
