package libp2p_test

import (
	"context"
	"sync"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	upstream "github.com/libp2p/go-libp2p/p2p/discovery/mdns"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
	"github.com/synodkit/synod/p2p/mdns"
)

type foundAddrs struct{ sync.Map }

func (f *foundAddrs) HandlePeerFound(info peer.AddrInfo) {
	for _, a := range info.Addrs {
		f.Store(a.String()+"/p2p/"+info.ID.String(), true)
	}
}

func (f *foundAddrs) has(addr string) bool {
	_, ok := f.Load(addr)
	return ok
}

func TestMDNSWorksBothWays(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	run(t, 1, func(w world) {
		ours, theirs := w.start(w.host(), config{}), w.start(w.host(), config{})
		name := mdns.Service(w.genesis.Hash())
		var byUs, byThem foundAddrs
		service := upstream.NewMdnsService(theirs.host, name, &byThem)
		require.NoError(t, service.Start())
		defer service.Close()
		w.scope.Go("mdns", func(ctx context.Context) error {
			return mdns.Run(ctx, mdns.Config{Service: name, Addrs: ours.net.Addrs, Found: func(_ context.Context, addr string) error {
				byUs.Store(addr, true)
				return nil
			}})
		})
		w.poll("we find go-libp2p", func() bool { return byUs.has(theirs.net.Addrs()[0]) })
		w.poll("go-libp2p finds us", func() bool { return byThem.has(ours.net.Addrs()[0]) })
	})
}
