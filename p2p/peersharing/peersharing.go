package peersharing

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/p2p"
)

const closeLimit = 5 * time.Second

// Ask runs the initiator's side once: it says where we are reached, if anywhere, and returns at most most addresses, of 1 to AddrsMax.
// If mine is malformed or too long, it is left out.
func Ask(ctx context.Context, c p2p.Conn, mine string, most int) (addrs []string, err error) {
	return Exchange(ctx, c, []string{mine}, most)
}

// OwnAddrsMax is how many of its own addresses a node sends in one session.
const OwnAddrsMax = 4

// Exchange is [Ask] for a node with several addresses, the best first. It sends the first OwnAddrsMax
// that fit the wire format, one per request, and returns the answer to the first request.
func Exchange(ctx context.Context, c p2p.Conn, mine []string, most int) (addrs []string, err error) {
	idle, s := newInitiator(ctx, c)
	defer func() {
		if e := s.Close(closeLimit); err == nil {
			err = e
		}
	}()
	if mine = sendable(mine, OwnAddrsMax); len(mine) == 0 {
		mine = []string{""}
	}
	for i, addr := range mine {
		asked, err := idle.Ask(&MsgAsk{Most: uint8(min(max(most, 0), AddrsMax)), Addr: addr})
		if err != nil {
			return nil, err
		}
		var m *MsgPeers
		if m, idle, err = asked.Recv(); err != nil {
			return nil, err
		}
		if i == 0 {
			addrs, most = m.Addrs, 1
		}
	}
	return addrs, idle.Done()
}

// Answer runs the responder's side until the peer says Done (nil) or the session ends otherwise. share is told what the peer asks, and gives
// addresses in any order; what is too many or has no form is left out.
func Answer(ctx context.Context, c p2p.Conn, share func(ctx context.Context, ask *MsgAsk) []string) error {
	idle, s := newResponder(ctx, c)
	for {
		m, err := idle.Recv()
		if err != nil {
			return err
		}
		switch m := m.(type) {
		case *responderIdleDone:
			return s.Close(closeLimit)
		case *responderIdleAsk:
			if idle, err = m.Next.Peers(&MsgPeers{Addrs: told(share(ctx, m.MsgAsk), int(m.Most))}); err != nil {
				return err
			}
		}
	}
}

// told is what of addrs may be sent.
func told(addrs []string, most int) []string {
	addrs = sendable(addrs, most)
	slices.Sort(addrs)
	return addrs
}

// sendable returns the first distinct addresses that a receiver accepts, shortened where necessary.
func sendable(addrs []string, most int) (out []string) {
	for _, a := range addrs {
		if len(out) == most {
			break
		}
		if a = shorten(a); CheckAddr(a) == nil && !slices.Contains(out, a) {
			out = append(out, a)
		}
	}
	return out
}

// shorten keeps only the first certificate hash of an address that is too long. A WebTransport address
// lists the current certificate and then the next, and the current one is enough to dial it.
func shorten(addr string) string {
	if len(addr) <= AddrBytesMax {
		return addr
	}
	const component = "/certhash/"
	parts := strings.Split(addr, component)
	if len(parts) < 3 {
		return addr
	}
	_, rest, _ := strings.Cut(parts[len(parts)-1], "/")
	return parts[0] + component + parts[1] + "/" + rest
}
