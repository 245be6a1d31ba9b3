package libp2p

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/discovery"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/trace"
)

const (
	discoveryTimeout = time.Minute // of one search or advertisement
	discoveryPause   = time.Second // the first pause; later ones double
	foundPeersMax    = 100         // per search
	foundAddrsMax    = 4           // per peer
)

// DiscoveryConfig configures [Network.Discover]. Discovery, Namespace and Found are required.
type DiscoveryConfig struct {
	// Discovery finds peers, for example routing.NewRoutingDiscovery over a Kademlia DHT. If it is
	// also a discovery.Advertiser, the host is advertised. Bootstrapping it is up to the caller.
	Discovery discovery.Discoverer
	// Namespace is the name under which peers meet. Include the genesis hash to keep chains apart.
	Namespace string
	// Found receives the addresses of each search, a peer's best address first. node.Node.Learn
	// fits. Calls do not overlap. An error ends Discover.
	Found func(ctx context.Context, addr string) error
	// Interval is the longest pause between searches, and between attempts to advertise. Pauses
	// start at one second, or at Interval if that is less, and double. The default is one minute.
	Interval time.Duration
	// Tracer receives failed searches and advertisements.
	Tracer trace.Tracer[DiscoveryFailed]
}

// DiscoveryFailed reports a search or an advertisement that failed and will be retried.
type DiscoveryFailed struct{ Err error }

// Discover advertises the host and searches for peers until ctx ends or cfg.Found fails, and returns
// that error. Each search reports at most 100 peers, with the 4 best addresses that the host can dial.
func (n *Network) Discover(ctx context.Context, cfg DiscoveryConfig) error {
	switch {
	case cfg.Discovery == nil:
		return errors.New("libp2p: DiscoveryConfig.Discovery is nil")
	case cfg.Namespace == "":
		return errors.New("libp2p: DiscoveryConfig.Namespace is empty")
	case cfg.Found == nil:
		return errors.New("libp2p: DiscoveryConfig.Found is nil")
	case cfg.Interval < 0:
		return fmt.Errorf("libp2p: DiscoveryConfig.Interval is %v, want 0 or more", cfg.Interval)
	}
	cfg.Interval = cmp.Or(cfg.Interval, time.Minute)
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		if advertiser, ok := cfg.Discovery.(discovery.Advertiser); ok {
			s.Go("advertise", func(ctx context.Context) error { return cfg.advertise(ctx, advertiser) })
		}
		for pause := cfg.after(0); ; pause = cfg.after(pause) {
			if err := n.search(ctx, cfg); err != nil {
				return err
			}
			if err := env.Sleep(ctx, pause); err != nil {
				return err
			}
		}
	}, registry.WithName("discover"))
}

// after returns the pause that follows the given one.
func (c DiscoveryConfig) after(pause time.Duration) time.Duration {
	return min(max(2*pause, discoveryPause), c.Interval)
}

func (c DiscoveryConfig) failed(ctx context.Context, action string, err error) {
	if ctx.Err() == nil {
		c.Tracer.Emit(ctx, DiscoveryFailed{fmt.Errorf("libp2p: %s %q: %w", action, c.Namespace, err)})
	}
}

// advertise renews the advertisement when half of its lifetime has passed.
func (c DiscoveryConfig) advertise(ctx context.Context, advertiser discovery.Advertiser) error {
	for pause := c.after(0); ; pause = c.after(pause) {
		attempt, cancel := env.WithTimeout(ctx, discoveryTimeout)
		lifetime, err := advertiser.Advertise(attempt, c.Namespace)
		cancel()
		wait := pause
		if err != nil {
			c.failed(ctx, "advertising", err)
		} else if lifetime > 0 {
			wait, pause = max(lifetime/2, c.after(0)), 0
		}
		if err := env.Sleep(ctx, wait); err != nil {
			return err
		}
	}
}

// search runs one search. It returns only errors of cfg.Found.
func (n *Network) search(ctx context.Context, cfg DiscoveryConfig) error {
	attempt, cancel := env.WithTimeout(ctx, discoveryTimeout)
	defer cancel()
	found, err := cfg.Discovery.FindPeers(attempt, cfg.Namespace, discovery.Limit(foundPeersMax))
	if err != nil {
		cfg.failed(ctx, "searching", err)
		return nil
	}
	for range foundPeersMax {
		select {
		case <-attempt.Done():
			cfg.failed(ctx, "searching", context.Cause(attempt))
			return nil
		case info, ok := <-found:
			if !ok {
				return nil
			}
			for _, addr := range n.dialable(info) {
				if err := cfg.Found(ctx, addr); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// dialable returns the best addresses of a discovered peer.
func (n *Network) dialable(info peer.AddrInfo) []string {
	if info.ID == n.host.ID() {
		return nil
	}
	if len(info.Addrs) == 0 { // a DHT may leave them in the peerstore
		info.Addrs = n.host.Peerstore().Addrs(info.ID)
	}
	var addrs []string
	for _, a := range info.Addrs {
		if a, _ = peer.SplitAddr(a); len(a) > 0 && (isName(a) || n.host.Network().CanDial(info.ID, a)) {
			addrs = append(addrs, withID(a, info.ID))
		}
	}
	addrs = n.Rank(addrs)
	return addrs[:min(len(addrs), foundAddrsMax)]
}
