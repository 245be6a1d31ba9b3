package transport

import (
	"context"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// AwaitPeerID waits until the transport has its peer ID, which shows that the transport is in use.
func (t *Transport) AwaitPeerID(ctx context.Context) error {
	_, err := stm.Query(ctx, t.ownHello)
	return err
}

// LacksPeerID reports whether sessions wait for SetPeerID.
func (t *Transport) LacksPeerID(tx *stm.Tx) bool { return t.hello.Get(tx) == nil && t.awaited.Get(tx) }

// firstHello takes the peer ID from a session's network, or else waits for SetPeerID.
func (t *Transport) firstHello(ctx context.Context, l *link) (*hello, error) {
	if l.conn.Self == "" {
		t.awaited.Store(ctx, true)
		return p2p.Wait(ctx, l.Session, t.ownHello)
	}
	// Nobody would replace an anonymous hello, so after a failure of the signer the next session tries again.
	h, err := t.config.helloAs(ctx, l.conn.Self)
	if err != nil {
		return nil, err
	}
	t.hello.Store(ctx, h)
	return h, nil
}
