package mesh

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/synodkit/synod/p2p"
)

// Failed reports a dial or a session that has ended with an error, or an error that a session has
// passed to p2p.Conn.Failed.
type Failed struct {
	Address  string     // of a dial
	Peer     p2p.PeerID // of a session
	Protocol string     // the name of a session's protocol
	Err      error
}

// The results of Failed.Kind.
const (
	kindUnreached   = "unreached"
	kindViolated    = "violated"
	kindUnsupported = "unsupported"
	kindEnded       = "ended"
	kindFailed      = "failed"
)

// Kind names the cause, for logs and metrics. It is "unreached" for a dial, "violated" for a *p2p.Violation,
// "unsupported" if the peer lacks the protocol, "ended" if it has left or has ended the session in order,
// and otherwise "failed".
func (f Failed) Kind() string {
	var reset *p2p.ResetError
	switch {
	case f.Address != "":
		return kindUnreached
	case errors.As(f.Err, new(*p2p.Violation)):
		return kindViolated
	case errors.Is(f.Err, p2p.ErrProtocol):
		return kindUnsupported
	case errors.Is(f.Err, p2p.ErrGone):
		return kindEnded
	case errors.As(f.Err, &reset) && (reset.Code == p2p.CodeShutdown || reset.Code == p2p.CodeSupplanted):
		return kindEnded
	}
	return kindFailed
}

// Level is the event's level in a log. Peers leave and lack protocols all the time, so those are details.
func (f Failed) Level() slog.Level {
	switch f.Kind() {
	case kindEnded, kindUnsupported:
		return slog.LevelDebug
	case kindUnreached:
		return slog.LevelWarn
	}
	return slog.LevelError
}

// String names the address or the session, the kind and the error.
func (f Failed) String() string {
	if f.Address != "" {
		return fmt.Sprintf("%s: %s: %v", f.Address, f.Kind(), f.Err)
	}
	return fmt.Sprintf("%s %s: %s: %v", f.Peer, f.Protocol, f.Kind(), f.Err)
}
