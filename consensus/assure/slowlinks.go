package assure

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
)

// ErrSlow says that a protocol's timeouts do not adapt to slow blocks: see [Suite.SlowLinks].
var ErrSlow = errors.New("assure: default timeouts give less than half the rate of tuned ones")

const (
	slowBlockBytes = 48 << 10
	slowHeights    = 8 // to adapt in, and as many to measure
)

// SlowLinks simulates four to six members whose blocks take several timeouts. By the seed, the cause is
// narrow uplinks, long delays or a slow application. After eight heights, the default timeouts must give at
// least half the rate of the better of two tuned ones. Otherwise the report has [ErrSlow].
//
// Rules pass by arming their timers with host.Epoch.Timeout. [Suite.Networks] includes this simulation for
// a protocol without forks or merges that sets Traits.AbandonsRounds or Traits.Version.
func (s Suite) SlowLinks(seed uint64) *sim.Report {
	network := drawSlowNetwork(seed)
	var tuned time.Duration
	for _, first := range []time.Duration{4 * timeout, 12 * timeout} {
		report := network.run(s, seed, consensus.Pacemaker{First: first, Step: first / 2}, func(took time.Duration) error {
			if tuned == 0 || took < tuned {
				tuned = took
			}
			return nil
		})
		if report.Err != nil {
			return report
		}
	}
	return network.run(s, seed, consensus.Pacemaker{}, func(took time.Duration) error {
		if took > 2*tuned {
			return fmt.Errorf("%w: a block takes %v instead of %v with %+v", ErrSlow, took, tuned, network)
		}
		return nil
	})
}

func (s Suite) slowNetworks(t host.Traits) Simulations {
	if t.Log || t.Forks || t.Merges || !t.AbandonsRounds && t.Version == 0 {
		return nil
	}
	return Simulations{"slow links": s.SlowLinks}
}

// slowNetwork has one cause of slow blocks. The fields of the others are zero.
type slowNetwork struct {
	Members                    int
	BlockBytes, BytesPerSecond int
	Latency, Execution         time.Duration
}

func drawSlowNetwork(seed uint64) slowNetwork {
	r := rand.New(rand.NewPCG(seed, 0))
	n, percent := slowNetwork{Members: 4 + r.IntN(3)}, 100+r.IntN(100)
	switch seed % 3 {
	case 0:
		n.BlockBytes, n.BytesPerSecond = slowBlockBytes, slowBlockBytes*70/percent
	case 1:
		n.Latency = timeout * time.Duration(percent) / 200
	default:
		n.Execution = timeout * time.Duration(percent) / 100
	}
	return n
}

// run passes the mean time of a measured height to judge.
func (w slowNetwork) run(s Suite, seed uint64, pace consensus.Pacemaker, judge func(time.Duration) error) *sim.Report {
	cluster := Cluster{Protocol: s.Protocol, Members: w.Members, Latency: w.Latency, Configure: func(node int, c *host.Config) {
		c.App = (slowApp{c.App.(*stopwatch), w})
		if s.Configure != nil {
			s.Configure(node, c)
		}
		c.Pace = pace
	}}
	// A DAG decides in bursts, and its timeout grows only after a dozen rounds without a commit.
	measured, waits := uint64(slowHeights), 1
	if _, traits := s.Protocol.Describe(); traits.Merges {
		measured, waits = 2*slowHeights, 3
	}
	return sim.Run(seed, func(ctx context.Context) error {
		return cluster.Run(ctx, func(ctx context.Context, n *Network) error {
			var began time.Time
			err := n.Throttle(ctx, w.BytesPerSecond)
			for height := uint64(1); height <= slowHeights+measured && err == nil; height++ {
				err = n.Reach(ctx, height)
				for wait := 1; wait < waits && errors.Is(err, ErrNoProgress); wait++ {
					err = n.Reach(ctx, height)
				}
				if height == slowHeights {
					began = env.Now(ctx)
				}
			}
			if err != nil {
				return fmt.Errorf("with %+v and %+v: %w", w, pace, err)
			}
			return judge(env.Since(ctx, began) / time.Duration(measured))
		})
	})
}

// slowApp pads its payloads, and takes time to make and to validate them.
type slowApp struct {
	*stopwatch
	slow slowNetwork
}

func (a slowApp) Prepare(ctx context.Context, _ uint64, bytes int) ([]byte, error) {
	return a.PrepareOn(ctx, nil, bytes)
}

func (a slowApp) PrepareOn(ctx context.Context, pending [][]byte, bytes int) ([]byte, error) {
	payload, err := a.stopwatch.PrepareOn(ctx, pending, bytes)
	padding := max(min(a.slow.BlockBytes, bytes)-len(payload), 0)
	return append(payload, make([]byte, padding)...), errors.Join(err, env.Sleep(ctx, a.slow.Execution))
}

func (a slowApp) Validate(ctx context.Context, _ uint64, payload []byte) error {
	return a.ValidateOn(ctx, nil, payload)
}

func (a slowApp) ValidateOn(ctx context.Context, _ [][]byte, _ []byte) error {
	return env.Sleep(ctx, a.slow.Execution)
}
