package libp2p

import (
	"fmt"
	"maps"
	"sync"

	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/synodkit/synod/internal/guards"
)

// claims lists the protocols of all Networks, since a host does not tell whose a handler is. It is global
// because a program's own host has no room for such a list.
var claims struct {
	sync.Mutex
	holders map[hostProtocol]*handlers
}

// hostProtocol names the host by its Mux, which all wrappers of that host share.
type hostProtocol struct {
	mux guards.Identity
	id  protocol.ID
}

// claim records all of some protocols for h, or none if another Network has one of them.
func (h *handlers) claim(ids []protocol.ID) error {
	mux := guards.IdentityOf(h.host.Mux())
	claims.Lock()
	defer claims.Unlock()
	for _, id := range ids {
		if claims.holders[hostProtocol{mux, id}] != nil {
			return fmt.Errorf("libp2p: the host already has a handler for %s, which belongs to another Network; "+
				"give one of the protocols another name, or one of the Networks a host of its own", id)
		}
	}
	if claims.holders == nil {
		claims.holders = map[hostProtocol]*handlers{}
	}
	for _, id := range ids {
		claims.holders[hostProtocol{mux, id}] = h
	}
	return nil
}

// release frees all protocols of h.
func (h *handlers) release() {
	claims.Lock()
	defer claims.Unlock()
	maps.DeleteFunc(claims.holders, func(_ hostProtocol, holder *handlers) bool { return holder == h })
}
