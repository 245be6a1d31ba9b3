package account

import (
	"context"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// Accounts are those of all peers.
type Accounts struct{ impl accountsMethods }

// accountsMethods hides the generic fields of accounts, which every importer would otherwise compile again.
type accountsMethods interface {
	Sessions(tx *stm.Tx) (out []Usage)
	Load(tx *stm.Tx, peer p2p.PeerID) float64
	Meter(protocol string) func(next handler) handler
	Count(protocol string) func(next handler) handler
	Open(ctx context.Context, s p2p.Stream, u Usage) (accounted p2p.Stream, end func())
	LimitUpload(ctx context.Context, s p2p.Stream, peer p2p.PeerID) p2p.Stream
}

// New makes empty accounts.
//
//go:noinline
func New(cfg Config) *Accounts { return &Accounts{newAccounts(cfg)} }

// Sessions are the open sessions with what they have cost, by peer and protocol.
func (a *Accounts) Sessions(tx *stm.Tx) (out []Usage) { return a.impl.Sessions(tx) }

// Load is what a peer takes, as a part of what the node can take.
func (a *Accounts) Load(tx *stm.Tx, peer p2p.PeerID) float64 { return a.impl.Load(tx, peer) }

// Meter is a middleware (package p2p/middleware): it accounts all sessions of a handler to their peers and a protocol. It is for those that peers open.
func (a *Accounts) Meter(protocol string) func(next handler) handler { return a.impl.Meter(protocol) }

// Count is Meter for sessions that we open. What comes there we have asked for, so it is no load of the peer's, and never waits.
func (a *Accounts) Count(protocol string) func(next handler) handler { return a.impl.Count(protocol) }

// Open gives a stream that is accounted until end is called: what Meter and Count put round a handler. Of a Usage it takes whose the session is. A peer that has
// taken more than its share by other sessions waits here already.
func (a *Accounts) Open(ctx context.Context, s p2p.Stream, u Usage) (accounted p2p.Stream, end func()) {
	return a.impl.Open(ctx, s, u)
}

// LimitUpload returns a stream that obeys Config.PublicUploadBytesPerSecond, and is not counted otherwise.
// The streams of Open, Meter and Count obey it already. A write stops waiting when ctx ends.
func (a *Accounts) LimitUpload(ctx context.Context, s p2p.Stream, peer p2p.PeerID) p2p.Stream {
	return a.impl.LimitUpload(ctx, s, peer)
}

// MeterPushed is for a session that we have opened, but in which the peer sends unasked. While applies returns true,
// the stream is charged and delayed like one that the peer has opened, but those delays never count as greed.
// Call it before the first read. It does nothing unless s comes from [Accounts.Open] or [Accounts.Count].
func MeterPushed(s p2p.Stream, applies func() bool) {
	if m, ok := s.(interface{ setPushed(func() bool) }); ok {
		m.setPushed(applies)
	}
}
