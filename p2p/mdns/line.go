package mdns

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"golang.org/x/net/ipv4"

	"github.com/synodkit/synod/registry"
)

// line is multicast DNS on one interface.
type line interface {
	say(b []byte) error                                // sends a packet
	hear(b []byte) (n int, from netip.Addr, err error) // waits for one, which is empty if it is not of the group
	hush()                                             // ends hear, for ever
}

// errLine marks trouble with sockets and interfaces, which may pass.
var errLine = errors.New("mdns: no multicast")

// group is where multicast DNS is spoken.
func group() *net.UDPAddr { return &net.UDPAddr{IP: net.IPv4(224, 0, 0, 251), Port: 5353} }

// open opens the loopback interface, or all others that can multicast. Some may fail.
func open(s *registry.Scope, here bool) (lines []line, err error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errLine, err)
	}
	failed := fmt.Errorf("%w on any interface", errLine)
	for _, i := range all {
		const up, multicast = net.FlagUp, net.FlagUp | net.FlagMulticast
		if loop := i.Flags&net.FlagLoopback != 0; loop != here || i.Flags&up == 0 || !loop && i.Flags&multicast != multicast {
			continue
		}
		h, err := registry.Acquire(s, "mdns on "+i.Name, func(context.Context) (socket, error) { return listenOn(&i) },
			func(_ context.Context, l socket) error { return l.Close() })
		if err != nil {
			failed = fmt.Errorf("%w; %s: %w", failed, i.Name, err)
			continue
		}
		lines = append(lines, h.Value())
	}
	if len(lines) == 0 {
		return nil, failed
	}
	return lines, nil
}

// socket is a line of the operating system's.
type socket struct {
	*net.UDPConn
	packets *ipv4.PacketConn
	index   int          // of the interface
	local   []netip.Addr // its addresses
}

func listenOn(i *net.Interface) (socket, error) {
	c, err := net.ListenMulticastUDP("udp4", i, group())
	if err != nil {
		return socket{}, err
	}
	packets := ipv4.NewPacketConn(c)
	if err := packets.SetMulticastLoopback(true); err != nil { // others may be on this machine
		return socket{}, errors.Join(err, c.Close())
	}
	_ = packets.SetControlMessage(ipv4.FlagDst|ipv4.FlagInterface, true) // not every system has it: hear then takes all
	s := socket{UDPConn: c, packets: packets, index: i.Index}
	addrs, _ := i.Addrs() // only a fallback for the A record
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			s.local = append(s.local, p.Addr())
		}
	}
	return s, nil
}

func (s socket) say(b []byte) error {
	_, err := s.WriteTo(b, group())
	return err
}

// hear leaves out what was sent to this machine alone, perhaps from beyond the local network, and what came over another interface: a socket gets all that comes to its port.
func (s socket) hear(b []byte) (int, netip.Addr, error) {
	n, way, from, err := s.packets.ReadFrom(b)
	if err != nil {
		return 0, netip.Addr{}, err
	}
	if way != nil && (way.IfIndex != s.index || !way.Dst.Equal(group().IP)) {
		n = 0
	}
	return n, from.(*net.UDPAddr).AddrPort().Addr(), nil
}

func (s socket) hush() { _ = s.SetReadDeadline(time.Unix(1, 0)) }
