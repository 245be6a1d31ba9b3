package transports_test

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/udptest"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

const (
	latency        = time.Millisecond
	patience       = time.Minute // of each wait
	streamsPeerMax = 32          // the default of libp2p.HostConfig
)

// kind is a sort of network.
type kind struct {
	name      string
	transport libp2p.Transport // empty in the simulator
	ownership libp2p.Ownership
}

var (
	simulator  = kind{name: "simulator"}
	tcp        = kind{"TCP", libp2p.TCP, libp2p.ExclusiveHost}
	quic       = kind{"QUIC", libp2p.QUIC, libp2p.ExclusiveHost}
	sharedTCP  = kind{"shared host with TCP", libp2p.TCP, libp2p.SharedHost}
	sharedQUIC = kind{"shared host with QUIC", libp2p.QUIC, libp2p.SharedHost}
)

// pair is two networks that are not connected yet.
type pair struct {
	kind
	scope   *registry.Scope
	a, b    mesh.Network
	addrOfA string
	pause   func(ctx context.Context, paused bool) error // holds up all that travels between them
}

// script is a test. Both networks accept its protocols, and a has its refusal hook.
type script struct {
	protocols []string
	refuse    func() bool
	run       func(context.Context, pair) error
}

func onEveryNetwork(t *testing.T, newScript func() script) {
	t.Parallel()
	for _, k := range []kind{simulator, tcp, quic, sharedTCP, sharedQUIC} {
		t.Run(k.name, func(t *testing.T) { k.play(t, newScript()) })
	}
}

var errOver = errors.New("the script is over")

// play runs a script, and then cancels its tasks.
func (k kind) play(t *testing.T, s script) {
	run := func(ctx context.Context, wire func(context.Context, *pair, script) error) error {
		return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			p := pair{kind: k, scope: scope}
			if err := wire(ctx, &p, s); err != nil {
				return err
			}
			if err := s.run(ctx, p); err != nil {
				return err
			}
			return errOver
		})
	}
	switch k.transport {
	case libp2p.TCP:
		t.Parallel()
		require.ErrorIs(t, run(t.Context(), wireTCP), errOver)
	case libp2p.QUIC:
		synctest.Test(t, func(t *testing.T) {
			packets := udptest.New(latency)
			err := run(t.Context(), func(_ context.Context, p *pair, s script) error { return wireQUIC(p, s, packets) })
			packets.Close()
			require.NoError(t, env.Sleep(t.Context(), time.Minute)) // some of libp2p's goroutines end only by a timer
			require.ErrorIs(t, err, errOver)
		})
	default:
		require.ErrorIs(t, sim.Run(1, func(ctx context.Context) error { return run(ctx, wireSimulator) }).Err, errOver)
	}
}

func (s script) refuses(p2p.PeerID) bool { return s.refuse != nil && s.refuse() }

func wireSimulator(ctx context.Context, p *pair, s script) error {
	net := simnet.New(simnet.Config{Latency: latency})
	config := simnet.NodeConfig{Protocols: s.protocols, StreamsPeerMax: streamsPeerMax}
	b, errB := net.Join(ctx, "b", config)
	config.Refuse = s.refuses
	a, errA := net.Join(ctx, "a", config)
	p.a, p.b, p.addrOfA = a, b, "a"
	p.pause = func(ctx context.Context, paused bool) error {
		if paused {
			return errors.Join(net.Clog(ctx, "a", "b"), net.Clog(ctx, "b", "a"))
		}
		return errors.Join(net.Unclog(ctx, "a", "b"), net.Unclog(ctx, "b", "a"))
	}
	return errors.Join(errA, errB)
}

func wireQUIC(p *pair, s script, packets *udptest.Network) error {
	p.pause = func(_ context.Context, paused bool) error {
		if paused {
			packets.Partition(0)
		} else {
			packets.Partition()
		}
		return nil
	}
	return p.bind(s, func(i int, c *libp2p.HostConfig) {
		c.Listen = udptest.Listen(i)
		packets.Attach(c, i, nil)
	})
}

func wireTCP(_ context.Context, p *pair, s script) (err error) {
	if err := p.bind(s, func(int, *libp2p.HostConfig) {}); err != nil {
		return err
	}
	through := new(proxy)
	p.pause = through.pause
	p.addrOfA, err = through.listen(p.scope, p.addrOfA)
	return err
}

// bind gives the pair two libp2p hosts.
func (p *pair) bind(s script, place func(int, *libp2p.HostConfig)) error {
	var networks [2]*libp2p.Network
	for i, refuse := range []func(p2p.PeerID) bool{s.refuses, nil} {
		seed := [ed25519.SeedSize]byte{byte(i)}
		config := libp2p.HostConfig{Key: ed25519.NewKeyFromSeed(seed[:]), Transport: p.transport}
		place(i, &config)
		host, err := libp2p.NewHost(config)
		if err != nil {
			return err
		}
		if err := closeWith(p.scope, host); err != nil {
			return err
		}
		networks[i], err = libp2p.Bind(p.scope, host, libp2p.Config{Protocols: s.protocols, Refuse: refuse, Ownership: p.ownership})
		if err != nil {
			return err
		}
	}
	p.a, p.b, p.addrOfA = networks[0], networks[1], networks[0].Addrs()[0]
	return nil
}

func closeWith(s *registry.Scope, c io.Closer) error {
	_, err := registry.Acquire(s, "host", func(context.Context) (io.Closer, error) { return c, nil },
		func(_ context.Context, c io.Closer) error { return c.Close() })
	return err
}

// await waits until a condition holds.
func await(ctx context.Context, what string, holds func(*stm.Tx) bool) error {
	ctx, cancel := env.WithTimeout(ctx, patience)
	defer cancel()
	err := stm.Await(ctx, func(tx *stm.Tx) bool { return holds(tx) })
	if err != nil {
		return fmt.Errorf("waiting for %s: %w", what, err)
	}
	return nil
}
