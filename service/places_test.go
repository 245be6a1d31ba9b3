package service

import (
	"errors"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// fullNetwork has the optional methods of a libp2p.Network.
type fullNetwork struct {
	host.Network
	needed, useful []ID
}

func (n *fullNetwork) Transport() p2p.Network { return n }

func (n *fullNetwork) RetainFor(_ string, needed, useful []ID) {
	n.needed = needed
	n.useful = useful
}

func (*fullNetwork) LimitReached(*stm.Tx) error { return errors.New("no place is free") }

func TestMembersRankAboveClientsAndClientsAboveStrangers(t *testing.T) {
	everyProtocol(t, func(w *world) {
		members := w.founders()
		m := members[0]
		inner, err := w.net.Join(w.ctx, m.id, simnet.NodeConfig{})
		w.NoError(err)
		network := &fullNetwork{Network: inner}
		m.config.Node, err = NewNode(w.ctx, w.scope, NodeConfig{Network: network, Store: store.NewMemory(), Key: m.key})
		w.NoError(err)
		m.Replica, err = Open(w.ctx, w.scope, m.config, memoryTally{NewMap[string, int]()})
		w.NoError(err)
		for _, other := range members[1:] {
			w.NoError(other.start())
		}

		stranger, err := w.net.Join(w.ctx, "stranger", simnet.NodeConfig{})
		w.NoError(err)
		_, err = stranger.Connect(w.ctx, string(m.id))
		w.NoError(err)
		for _, protocol := range ProtocolIDs() {
			_, err = stranger.Open(w.ctx, m.id, protocol)
			w.NoError(err)
		}
		client, id := w.client(WriteAccess, ClientConfig{Peers: addressesOf(m)})
		w.add(client, 1)
		w.sleep(time.Second)

		w.Equal([]ID{id}, network.useful)
		for _, other := range members[1:] {
			w.Contains(network.needed, other.id)
		}
		w.Len(m.status().Warnings, 1)
		w.Contains(m.status().Warnings[0], "no place is free")
	})
}
