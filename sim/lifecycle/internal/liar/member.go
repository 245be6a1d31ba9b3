package liar

import (
	"context"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/hosttap"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/lifecycle/internal/misbehave"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// Member is the tap of one machine. It outlasts the restarts of its replica.
type Member struct {
	// Forge returns what the member proposes in place of a payload, if it lies in time or order.
	Forge func(ctx context.Context, l Lies, pending [][]byte, payload []byte) []byte

	// Confidants, if there are any, are told that the member runs the newest rules. All other peers are told
	// that it does so only from a distant epoch on.
	Confidants []p2p.PeerID

	// Conflict is the last fact that the member has changed, followed by the changed one.
	Conflict [2][]byte

	replica hosttap.Replica // nil before the first start
	cursor  uint64
	lies    stm.Var[Lies]
	forged  map[chain.Hash]bool
}

// Attach implements hosttap.Tap.
func (m *Member) Attach(r hosttap.Replica) {
	m.replica = r
	m.cursor = 0
}

// Eager implements hosttap.Tap.
func (m *Member) Eager(tx *stm.Tx) bool { return m.lies.Get(tx).Eager }

// Propose implements hosttap.Tap.
func (m *Member) Propose(ctx context.Context, pending [][]byte, payload []byte) []byte {
	l := m.lies.Load(ctx)
	if l.Dates == "" && !l.Reorders {
		return payload
	}
	payload = m.Forge(ctx, l, pending, payload)
	m.noteForged(payload)
	return payload
}

// Forged implements hosttap.Tap.
func (m *Member) Forged(raw []byte) bool { return len(m.forged) > 0 && m.forged[chain.HashOf(raw)] }

func (m *Member) noteForged(raw []byte) {
	if m.forged == nil {
		m.forged = map[chain.Hash]bool{}
	}
	m.forged[chain.HashOf(raw)] = true
}

// Network is a member's network, which changes its version statements.
type Network struct {
	*simnet.Node
	Member *Member
}

const distantEpochs = 1 << 20

// Accept implements p2p.Network.
func (n Network) Accept(ctx context.Context) (p2p.Incoming, error) {
	in, err := n.Node.Accept(ctx)
	if err != nil {
		return in, err
	}
	in.Stream = misbehave.Rewrite(in.Stream, func(_ byte, body []byte) ([]byte, bool) {
		switch m := n.Member; {
		case len(m.Confidants) == 0 || m.replica == nil:
			return body, true
		case slices.Contains(m.Confidants, in.Peer):
			return m.replica.Restate(ctx, body, 0), true
		default:
			return m.replica.Restate(ctx, body, distantEpochs), true
		}
	})
	return in, nil
}
