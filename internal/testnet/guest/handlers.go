package guest

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
)

// nodePrefix begins the IDs of all sessions, also of those that the node registers only later.
const nodePrefix = "/synod/"

func checkProtocol(id protocol.ID) error {
	if strings.HasPrefix(string(id), nodePrefix) {
		return fmt.Errorf("the protocol %s begins with %s, which is the node's own; choose another name", id, nodePrefix)
	}
	return nil
}

// SetStreamHandler implements host.Host.
func (g *guest) SetStreamHandler(id protocol.ID, handler network.StreamHandler) {
	g.SetStreamHandlerMatch(id, func(asked protocol.ID) bool { return asked == id }, handler)
}

// SetStreamHandlerMatch implements host.Host.
func (g *guest) SetStreamHandlerMatch(id protocol.ID, match func(protocol.ID) bool, handler network.StreamHandler) {
	matchOurs := func(asked protocol.ID) bool {
		defer g.failOnPanic("the match function of " + string(id))
		return checkProtocol(asked) == nil && match(asked)
	}
	serve := func(s network.Stream) {
		defer g.failOnPanic("the handler of " + string(id))
		if g.admit(s) {
			handler(s)
		}
	}
	if err := g.lender.setHandler(g, id, matchOurs, serve); err != nil {
		g.fail(err)
	}
}

func (l *Lender) setHandler(g *guest, id protocol.ID, match func(protocol.ID) bool, handler network.StreamHandler) error {
	if err := checkProtocol(id); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if g.ended.Load() {
		return errEnded
	}
	if l.protocols[id] != g && slices.Contains(l.host.Mux().Protocols(), id) {
		return fmt.Errorf("the protocol %s belongs to the node or to another attachment", id)
	}
	l.protocols[id] = g
	l.host.SetStreamHandlerMatch(id, match, handler)
	return nil
}

// RemoveStreamHandler implements host.Host. It leaves the handlers of others alone.
func (g *guest) RemoveStreamHandler(id protocol.ID) {
	l := g.lender
	l.mu.Lock()
	defer l.mu.Unlock()
	l.removeHandler(g, id)
}

func (l *Lender) removeHandlers(g *guest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id := range l.protocols {
		l.removeHandler(g, id)
	}
}

// removeHandler must be called with l.mu held.
func (l *Lender) removeHandler(g *guest, id protocol.ID) {
	if l.protocols[id] == g {
		delete(l.protocols, id)
		l.host.RemoveStreamHandler(id)
	}
}

// guestMux is the other way to set handlers.
type guestMux struct {
	protocol.Switch
	guest *guest
}

// AddHandler implements protocol.Router.
func (m guestMux) AddHandler(id protocol.ID, handler protocol.HandlerFunc) {
	m.guest.SetStreamHandler(id, asStreamHandler(handler))
}

// AddHandlerWithFunc implements protocol.Router.
func (m guestMux) AddHandlerWithFunc(id protocol.ID, match func(protocol.ID) bool, handler protocol.HandlerFunc) {
	m.guest.SetStreamHandlerMatch(id, match, asStreamHandler(handler))
}

// RemoveHandler implements protocol.Router.
func (m guestMux) RemoveHandler(id protocol.ID) { m.guest.RemoveStreamHandler(id) }

func asStreamHandler(handler func(protocol.ID, io.ReadWriteCloser) error) network.StreamHandler {
	return func(s network.Stream) { _ = handler(s.Protocol(), s) } // libp2p drops that error too
}
