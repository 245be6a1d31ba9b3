package libp2p

import (
	"fmt"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/p2p/net/swarm"
)

// speaks reports whether the host needs a transport.
func (c HostConfig) speaks(t Transport) bool {
	listensWith := func(addr string) bool { return isQUIC(addr) == (t == QUIC) }
	return c.Transport == t || c.DialBoth || slices.ContainsFunc(c.AlsoListen, listensWith)
}

func isQUIC(addr string) bool { return strings.Contains(addr, "/quic-v1") }

// listenAll opens the listeners of Listen, AlsoListen and DualStack.
func (c HostConfig) listenAll(sw *swarm.Swarm) error {
	if c.Listen != "none" {
		if err := listen(sw, c.Listen); err != nil {
			return fmt.Errorf("libp2p: HostConfig.Listen: %w", err)
		}
	}
	for _, addr := range c.AlsoListen {
		if err := listen(sw, addr); err != nil {
			return fmt.Errorf("libp2p: HostConfig.AlsoListen: %w", err)
		}
	}
	for _, bound := range sw.ListenAddresses() {
		if port, everywhere := strings.CutPrefix(bound.String(), "/ip4/0.0.0.0/"); everywhere && c.DualStack {
			_ = listen(sw, "/ip6/::/"+port) // the machine may have no IPv6
		}
	}
	return nil
}
