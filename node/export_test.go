package node

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// ForgetHeaders empties the window of headers in which equivocations are noticed.
func (n *Node[S, X]) ForgetHeaders() {
	n.parts.(*assembly).evidence.mu.Lock()
	defer n.parts.(*assembly).evidence.mu.Unlock()
	n.parts.(*assembly).evidence.seen = map[turn]*chain.Header{}
}

// Greeted is whether a peer's handshake is taken for accepted.
func (n *Node[S, X]) Greeted(tx *stm.Tx, peer p2p.PeerID) bool {
	_, ok := n.parts.(*assembly).greeter.shake.Accepted.Version(tx, peer)
	return ok
}

// VersionMax is the newest node-to-node version.
const VersionMax = versionMax

// MemberProtocolID identifies the protocol that AnswerAsFullNode serves.
func MemberProtocolID() string { return memberProtocol().Protocol().ID() }

// AnswerAsFullNode says that the responder holds no key.
func AnswerAsFullNode(ctx context.Context, c p2p.Conn) error {
	return memberProtocol().Serve(ctx, c, func(context.Context, memberQuestion) (memberAnswer, error) { return memberAnswer{}, nil })
}
