package libp2p

import (
	"fmt"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/synodkit/synod/p2p"
)

// handlers are the protocols that a Network has registered with its host.
type handlers struct {
	host host.Host

	mu     sync.Mutex
	ids    []protocol.ID
	closed bool // nobody would remove a later handler
}

// Handle implements p2p.Network. It fails for a protocol that another Network on the host handles. If the
// host has any other handler for a protocol, Handle replaces it, as the host's SetStreamHandler does. With
// Config.Ownership set it returns an error instead. After an error it has added none of the protocols.
func (n *Network) Handle(protocols []string) error {
	h := &n.handlers
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return fmt.Errorf("libp2p: handle: the network has ended: %w", p2p.ErrGone)
	}
	taken := h.host.Mux().Protocols()
	var added []protocol.ID
	for _, p := range protocols {
		id := protocol.ID(p)
		if slices.Contains(h.ids, id) {
			continue
		}
		if err := checkProtocol(p); err != nil {
			return fmt.Errorf("libp2p: handle: %w", err)
		}
		if n.cfg.Ownership != 0 && slices.Contains(taken, id) {
			return fmt.Errorf("libp2p: the host already has a handler for %s", p)
		}
		added = append(added, id)
	}
	if err := h.claim(added); err != nil {
		return err
	}
	for _, id := range added {
		h.host.SetStreamHandler(id, n.handle)
	}
	h.ids = append(h.ids, added...)
	return nil
}

// close removes all handlers from the host.
func (h *handlers) close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
	for _, id := range h.ids {
		h.host.RemoveStreamHandler(id)
	}
	h.release() // last, or the loop could remove the handler of a successor
}
