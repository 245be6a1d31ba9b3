package libp2p_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	golibp2p "github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	"github.com/quic-go/quic-go"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/harness/udptest"
	"github.com/synodkit/synod/internal/testhook"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/registry"
)

// internet is the network of a test in virtual time.
type internet struct {
	*udptest.Network
	hosts atomic.Int64
	loses int64 // each host drops one in so many packets; 0 drops none
}

// internets maps each test in virtual time to its *internet, on which newNode puts the test's hosts.
var internets sync.Map

// inVirtualTime runs f in a bubble of testing/synctest, where a timeout costs nothing and a busy
// machine causes none. Its hosts speak QUIC over packets in memory.
func inVirtualTime(t *testing.T, latency time.Duration, f func(*testing.T, *internet)) {
	synctest.Test(t, func(t *testing.T) {
		net := &internet{Network: udptest.New(latency)}
		internets.Store(t, net)
		t.Cleanup(func() {
			internets.Delete(t)
			net.Close()
			time.Sleep(time.Minute) // some of libp2p's goroutines end only by a timer
		})
		f(t, net)
	})
}

// attach gives a host a new address on the internet, and returns it.
func (net *internet) attach(config testhook.HostConfig) (listen string) {
	host := int(net.hosts.Add(1))
	var sent atomic.Int64
	net.Attach(config, host, func() bool { return net.loses == 0 || sent.Add(1)%net.loses != 0 })
	return udptest.Listen(host)
}

// stockNode makes a node on the internet, with a host that is otherwise libp2p's default.
func (net *internet) stockNode(t *testing.T, s *registry.Scope) node {
	var packets testhook.Packets
	listen := net.attach(&packets)
	var options []quicreuse.Option
	for _, option := range packets {
		options = append(options, option.(quicreuse.Option))
	}
	sockets := func(reset quic.StatelessResetKey, token quic.TokenGeneratorKey) *quicreuse.ConnManager {
		manager, err := quicreuse.NewConnManager(reset, token, options...)
		require.NoError(t, err)
		t.Cleanup(func() { _ = manager.Close() }) // a host closes only its default one
		return manager
	}
	return bound(t, s, stockHost(t, listen, golibp2p.QUICReuse(sockets)), libp2p.Config{})
}

// timedTransports is transports for a test that waits for timeouts. QUIC runs in virtual time, and TCP
// on real sockets.
func timedTransports(t *testing.T, f func(t *testing.T, tr libp2p.Transport)) {
	t.Run(string(libp2p.TCP), func(t *testing.T) { f(t, libp2p.TCP) })
	t.Run(string(libp2p.QUIC), func(t *testing.T) {
		inVirtualTime(t, time.Millisecond, func(t *testing.T, _ *internet) { f(t, libp2p.QUIC) })
	})
}

// The promises hold over a simulated internet with 20 ms of latency, and when it loses packets, in a bubble in which a wait that nothing ends is found at once.
func TestStreamSuiteOverPackets(t *testing.T) {
	for name, loses := range map[string]int64{"all arrive": 0, "one in ten is lost": 10} {
		for _, c := range p2ptest.StreamCases() {
			t.Run(name+"/"+c.Name, func(t *testing.T) {
				inVirtualTime(t, 20*time.Millisecond, func(t *testing.T, net *internet) {
					net.loses = loses
					overPackets(t, c)
				})
			})
		}
	}
}

func overPackets(t *testing.T, c p2ptest.StreamCase) {
	two(t, libp2p.QUIC, func(ctx context.Context, _ *registry.Scope, na, nb node) {
		began := time.Now()
		a, b := pair(t, ctx, na, nb)
		require.GreaterOrEqual(t, time.Since(began), 40*time.Millisecond, "a round trip: the packets were simulated")
		require.NoError(t, c.Run(ctx, a, b))
		a.Reset(0)
		b.Reset(0)
	})
}
