package udptest

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	"github.com/marcopolo/simnet"

	"github.com/synodkit/synod/internal/testhook"
)

const bitsPerSecond = 100e6

// Network connects hosts that are numbered from 0.
type Network struct {
	mu          sync.Mutex
	links       *simnet.Simnet
	random      *rand.Rand
	apart       []int // the hosts beyond the partition
	lossPercent int
}

// New starts a network with a one-way latency. It must be closed after its hosts.
func New(latency time.Duration) *Network {
	links := &simnet.Simnet{LatencyFunc: simnet.StaticLatency(latency), Logger: slog.New(slog.DiscardHandler)}
	links.Start()
	return &Network{links: links, random: rand.New(rand.NewPCG(1, 1))}
}

// Close ends the network's goroutines.
func (n *Network) Close() { n.links.Close() }

// Partition drops all packets between the given hosts and the others. Without hosts it heals the network.
func (n *Network) Partition(hosts ...int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.apart = slices.Clone(hosts)
}

// SetLoss drops a share of all packets, at random.
func (n *Network) SetLoss(percent int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lossPercent = percent
}

// Listen returns the multiaddress on which a host must listen.
func Listen(host int) string { return fmt.Sprintf("/ip4/%s/udp/8000/quic-v1", ipOf(host)) }

func ipOf(host int) net.IP { return net.IPv4(127, 0, 1, byte(host+1)) }

func hostOf(addr net.Addr) int { return int(addr.(*net.UDPAddr).IP.To16()[15]) - 1 }

// Attach makes the host of a *libp2p.HostConfig send its QUIC packets over the network. If maySend is
// not nil, it is asked before each packet, and the packet is dropped unless it returns true.
func (n *Network) Attach(config testhook.HostConfig, host int, maySend func() bool) {
	selector := func() (quicreuse.SourceIPSelector, error) { return sourceIP(ipOf(host)), nil }
	listen := func(_ string, at *net.UDPAddr) (net.PacketConn, error) {
		n.mu.Lock()
		defer n.mu.Unlock()
		link := simnet.LinkSettings{BitsPerSecond: bitsPerSecond}
		conn := n.links.NewEndpoint(at, simnet.NodeBiDiLinkSettings{Downlink: link, Uplink: link})
		return &socket{SimConn: conn, network: n, host: host, maySend: maySend}, nil
	}
	testhook.SetPackets(config, quicreuse.OverrideSourceIPSelector(selector), quicreuse.OverrideListenUDP(listen))
}

func (n *Network) delivers(from, to int) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Contains(n.apart, from) == slices.Contains(n.apart, to) && n.random.IntN(100) >= n.lossPercent
}

// sourceIP replaces the machine's routing table.
type sourceIP net.IP

func (ip sourceIP) PreferredSourceIPForDestination(*net.UDPAddr) (net.IP, error) {
	return net.IP(ip), nil
}

type socket struct {
	*simnet.SimConn
	network *Network
	host    int
	maySend func() bool
}

func (s *socket) WriteTo(packet []byte, to net.Addr) (int, error) {
	if s.maySend != nil && !s.maySend() || !s.network.delivers(s.host, hostOf(to)) {
		return len(packet), nil
	}
	return s.SimConn.WriteTo(packet, to)
}
