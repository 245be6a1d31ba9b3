package mesh

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/trace"
)

// Session is a protocol with its two sides, of which one may be nil. A side must return when its
// context ends, and close its p2p.Session before it does: its stream is reset afterwards.
type Session struct {
	Protocol *table.Protocol
	Start    func(ctx context.Context, c p2p.Conn) error // the initiator; it runs again at most 2 s after it returns
	Serve    func(ctx context.Context, c p2p.Conn) error // the responder

	// ServeMax is how many calls of Serve one peer may have at once. A further session replaces the
	// oldest. The default is Protocol.SessionsPerPeer, which is 16 for a request.Kind, or else 1.
	ServeMax int

	// Lasting says that Start keeps its stream for as long as the peer is connected, as a topic does. [Run] fails
	// if the runs of a network have more such sessions than the network has streams for a peer.
	Lasting bool
}

// Protocols returns the IDs that a network must accept to serve the sessions. [Run] passes them to the
// network's Handle.
func Protocols(sessions []Session) []string {
	var ids []string
	for _, session := range sessions {
		if session.Serve != nil {
			ids = append(ids, session.Protocol.ID())
		}
	}
	return ids
}

// Scores decides which peers are banned. A *peers.Ledger implements it.
type Scores interface {
	Report(ctx context.Context, v *p2p.Violation)
	Refused(tx *stm.Tx, peer p2p.PeerID) bool
}

// Config configures [Run]. Network is required.
type Config struct {
	Network  Network
	Sessions []Session

	// Dial lists the addresses to stay connected to. Their peers are essential (see p2p.Conn), get
	// reserved places on a libp2p host, and are never banned for being slow.
	Dial []string

	// Scores receives violations. A peer that it refuses is disconnected and gets no sessions. With
	// nil, a violation only disconnects the peer. A peer that reads too slowly (p2p.Stalled) is not
	// scored. It loses that session, and its connection only if the network has no p2p.Prober.
	Scores Scores

	Tracer trace.Tracer[Failed]

	// UnsupportedPause is the longest that Run leaves a peer alone that lacks a session's protocol, as most
	// peers of a DHT do. The pause doubles from 2 s, extends the 2 s of Session.Start, and ends early if that
	// peer opens a session. Peers of Dial are exempt. The default is a minute.
	UnsupportedPause time.Duration
}

func (c Config) validate() error {
	if c.Network == nil {
		return errors.New("mesh: Config.Network is missing")
	}
	if c.UnsupportedPause < 0 {
		return fmt.Errorf("mesh: Config.UnsupportedPause is %v, must not be negative", c.UnsupportedPause)
	}
	listed := map[string]bool{}
	for i, session := range c.Sessions {
		if session.Protocol == nil || session.Start == nil && session.Serve == nil {
			return fmt.Errorf("mesh: Config.Sessions[%d] needs a Protocol, and Start or Serve", i)
		}
		if session.ServeMax < 0 {
			return fmt.Errorf("mesh: Config.Sessions[%d].ServeMax is %d, must not be negative", i, session.ServeMax)
		}
		id := session.Protocol.ID()
		if listed[id] {
			return fmt.Errorf("mesh: Config.Sessions lists %s twice", id)
		}
		listed[id] = true
	}
	return nil
}
