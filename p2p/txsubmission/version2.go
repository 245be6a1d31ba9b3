package txsubmission

import (
	"context"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
)

// ProtocolV2 returns the table of version 2. It has the states and messages of [Protocol], and
// differs only in the window and in the frame sizes that follow from it.
func ProtocolV2() *table.Protocol {
	p := version2.protocol()
	for i, spec := range p.Messages {
		p.Messages[i].New = func() table.Message { return withVersion2(spec.New()) }
	}
	return p
}

// withVersion2 makes a message parse within the limits of version 2.
func withVersion2(m table.Message) table.Message {
	switch m := m.(type) {
	case *MsgAwaitIDs:
		m.version = version2
	case *MsgRequestIDs:
		m.version = version2
	case *MsgReplyIDs:
		m.version = version2
	case *MsgRequestTxs:
		m.version = version2
	case *MsgReplyTxs:
		m.version = version2
	}
	return m
}

// PullV2 is [Client.Pull] for a stream of [ProtocolV2].
func (c *Client) PullV2(ctx context.Context, conn p2p.Conn) error { return c.run(ctx, conn, version2) }

// ServeV2 is [ServeRepeating] for a stream of [ProtocolV2].
func ServeV2(ctx context.Context, c p2p.Conn, src Source) error {
	return runServer(ctx, c, src, version2, repeater{interval: repeatMin})
}

// sharedTableV2 is that of all sessions of version 2. It is never written.
var sharedTableV2 = ProtocolV2()

func (v version) initiator(ctx context.Context, c p2p.Conn) (InitiatorIdle, *p2p.Session) {
	if v == version1 {
		return NewInitiator(ctx, c)
	}
	s := p2p.NewSession(ctx, sharedTableV2, table.Initiator, c)
	return InitiatorIdle{s.Turn()}, s
}

func (v version) responder(ctx context.Context, c p2p.Conn) (ResponderIdle, *p2p.Session) {
	if v == version1 {
		return NewResponder(ctx, c)
	}
	s := p2p.NewSession(ctx, sharedTableV2, table.Responder, c)
	return ResponderIdle{s.Turn(), new(responderAnswers)}, s
}
