package libp2p

import (
	"context"

	"github.com/libp2p/go-libp2p/core/host"

	"github.com/synodkit/synod/registry"
)

// Listen makes a host with [NewHost] and binds it, for as long as s lives. HostConfig.Refuse applies to
// both. Call NewHost and [Bind] yourself to use the host for other protocols too, or to set a [Config].
func Listen(s *registry.Scope, c HostConfig) (*Network, error) {
	h, err := registry.Acquire(s, "libp2p host",
		func(context.Context) (host.Host, error) { return NewHost(c) },
		func(_ context.Context, h host.Host) error { return h.Close() })
	if err != nil {
		return nil, err
	}
	return Bind(s, h.Value(), Config{Refuse: c.Refuse})
}
