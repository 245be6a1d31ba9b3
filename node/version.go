package node

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p/handshake"
)

// A version stands for a set of node-to-node protocols. A node offers every version from
// versionMin to versionMax and speaks the highest one that it shares with each peer.
//
// Each later release adds a version, and keeps that of the release before it for a rolling upgrade.
// The handshake then refuses older peers, and names both sides' versions. v0.10.0 speaks version 8.
const (
	versionMin = 8
	versionMax = 9
)

// handshakeConfig returns what a node offers to its peers.
func handshakeConfig(g chain.Genesis, engine string) handshake.Config {
	cfg := handshake.Config{Network: g.Network, Genesis: g.Hash(), Accepted: handshake.NewAccepted(), Consensus: engine}
	for v := uint16(versionMin); v <= versionMax; v++ {
		cfg.Versions = append(cfg.Versions, v)
	}
	return cfg
}
