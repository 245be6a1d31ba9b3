package campaign

import (
	"strconv"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/store"
)

// Node is what the program of a node gets at each start.
type Node struct {
	Index      int          // from 0; copies of node 0 also have 0
	Copy       int          // from 1 for the further copies of a Byzantine node; let it vary their input
	Byzantine  bool         // the node has copies, so properties must ignore it
	Neighbours []p2p.PeerID // the nodes that it can reach: all others, unless the topology is sparse
	Network    *simnet.Node // a p2p.Network that also carries datagrams
	Store      store.Store

	addresses map[p2p.PeerID]string
}

// ID returns the identity of the node with an index.
func ID(index int) p2p.PeerID { return p2p.PeerID("n" + strconv.Itoa(index)) }

// Address returns what to pass to Network.Connect for a neighbour. It fits machine.Config.Peers.
func (n Node) Address(peer p2p.PeerID) (address string, known bool) {
	address, known = n.addresses[peer]
	return address, known
}
