package node

import (
	"maps"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/stm"
)

// Stats are a node's figures at one moment. Its tags, and those of what it holds, are for package trace/promsink.
type Stats struct {
	Height   chain.BlockNo  `help:"Number of the selected chain's last block."`
	Slot     chain.Slot     `help:"Slot of the selected chain's last block."`
	Peers    int            `help:"Peers that the node follows."`
	Sessions map[string]int `metric:"sessions,protocol" help:"Open sessions."`
	Forged   uint64         `metric:"forged_total" help:"Blocks made by this node."`
	Chain    chainsel.Stats
	Mempool  mempool.Stats
	Conduct  peers.Stats

	Missed map[string]uint64 `metric:"attached_missed_messages_total,protocol" help:"Messages of a topic that were not sent to a peer because it was too slow or has left."`
}

func (n *assembly) Stats(tx *stm.Tx) Stats {
	tip, open := n.view.Tip(tx), map[string]int{}
	for _, key := range n.Sessions(tx) {
		open[key.Protocol]++
	}
	return Stats{
		Height: tip.BlockNo, Slot: tip.Point.Slot, Peers: len(n.follower.Peers(tx)), Sessions: open, Forged: n.Forged(tx),
		Chain: n.view.chain.Stats(tx), Mempool: n.pool.Stats(tx), Conduct: n.cfg.Peers.Stats(tx),
		Missed: maps.Clone(n.alerts.missed.Get(tx)),
	}
}

// ConsensusStats are a node's figures about finality and the validators. The tags are for package trace/promsink.
type ConsensusStats struct {
	FinalHeight   chain.BlockNo `help:"Number of the last final block."`
	OwnWeight     uint64        `help:"Voting weight of this node."`
	UntilGenesis  time.Duration `help:"Time until the chain's first slot; 0 once it has begun."`
	Participation health.ParticipationStats
}

func (n *assembly) ConsensusStats(tx *stm.Tx) ConsensusStats {
	return ConsensusStats{
		FinalHeight: n.view.Finalized(tx).BlockNo, OwnWeight: n.view.ownWeight(tx), UntilGenesis: n.view.untilGenesis(tx),
		Participation: n.Participation(tx).Stats(),
	}
}
