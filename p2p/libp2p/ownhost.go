package libp2p

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	basichost "github.com/libp2p/go-libp2p/p2p/host/basic"
	"github.com/libp2p/go-libp2p/p2p/host/pstoremanager"
	ma "github.com/multiformats/go-multiaddr"
)

// ownHost is libp2p's basic host, started in part: its watch over the machine's addresses, which looks every five seconds, is left out. What
// remains are identify, and the task that forgets what is known of peers that have left.
type ownHost struct {
	*basichost.BasicHost
	addrs  func([]ma.Multiaddr) []ma.Multiaddr
	forget io.Closer // nil before start
	conns  io.Closer // QUIC's sockets, which the basic host does not know of; nil for TCP
	closed sync.Once
	err    error
	shared atomic.Bool // the program runs protocols of its own here

	reserve *reserve
	book    *addressBook
}

// Addrs implements host.Host: in our order, which the basic host would not keep.
func (h *ownHost) Addrs() []ma.Multiaddr { return h.addrs(nil) }

// NewStream implements host.Host, and marks the host as shared.
func (h *ownHost) NewStream(ctx context.Context, id peer.ID, protocols ...protocol.ID) (network.Stream, error) {
	h.shared.Store(true)
	return h.BasicHost.NewStream(ctx, id, protocols...)
}

// SetStreamHandler implements host.Host, and marks the host as shared.
func (h *ownHost) SetStreamHandler(id protocol.ID, handler network.StreamHandler) {
	h.shared.Store(true)
	h.BasicHost.SetStreamHandler(id, handler)
}

// SetStreamHandlerMatch implements host.Host, and marks the host as shared.
func (h *ownHost) SetStreamHandlerMatch(id protocol.ID, match func(protocol.ID) bool, handler network.StreamHandler) {
	h.shared.Store(true)
	h.BasicHost.SetStreamHandlerMatch(id, match, handler)
}

func (h *ownHost) start(bus event.Bus) error {
	m, err := pstoremanager.NewPeerstoreManager(h.Peerstore(), bus, h.Network())
	if err != nil {
		return fmt.Errorf("libp2p: peerstore: %w", err)
	}
	m.Start()
	h.forget = m
	h.IDService().Start()
	return nil
}

// Close implements host.Host. It may be called again.
func (h *ownHost) Close() error {
	h.closed.Do(func() {
		for _, c := range []io.Closer{h.forget, h.BasicHost, h.conns} {
			if c != nil {
				h.err = errors.Join(h.err, c.Close())
			}
		}
	})
	return h.err
}
