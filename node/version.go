package node

import (
	"context"
	"errors"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/table"
)

// A version stands for a set of node-to-node protocols. A node offers every version from
// versionMin to versionMax and speaks the highest one that it shares with each peer.
const (
	versionMin = 4
	// versionMembers adds the consensus protocol to the handshake, and the member protocol.
	versionMembers = 5
	// VersionHost adds the sessions of the consensus host, certificates, state sync for every
	// engine, and the validator and clock protocols.
	VersionHost = 6
	versionMax  = 7
)

// handshakeConfig returns what a node offers to its peers.
func handshakeConfig(g chain.Genesis, engine string) handshake.Config {
	cfg := handshake.Config{
		Network: g.Network, Genesis: g.Hash(), Accepted: handshake.NewAccepted(),
		Consensus: engine, ConsensusSince: versionMembers,
	}
	for v := uint16(versionMin); v <= versionMax; v++ {
		cfg.Versions = append(cfg.Versions, v)
	}
	return cfg
}

// refuseChainSync answers chain-sync at a node that has an Order. A peer of version 4 names no
// consensus protocol in its handshake, but only round-robin leaders open this session.
func (gr *greeter) refuseChainSync(_ context.Context, c p2p.Conn) error {
	c.Stream.Reset(p2p.CodeShutdown)
	return &handshake.RefusedError{Peer: c.Peer, Field: handshake.FieldConsensus, Ours: gr.shake.Consensus, Theirs: leadersByTurn}
}

// explainUnspoken returns the error of a consensus session, as a mismatch if the peer does not speak
// its protocol. That is how a peer of version 4 shows that it has another Order.
func (gr *greeter) explainUnspoken(peer p2p.PeerID, proto *table.Protocol, err error) error {
	if errors.Is(err, p2p.ErrProtocol) {
		return &handshake.RefusedError{Peer: peer, Field: handshake.FieldConsensus, Ours: gr.shake.Consensus, Theirs: "one without " + proto.ID()}
	}
	return err
}
