package builtin

import (
	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/kraft"
	"github.com/synodkit/synod/consensus/raft"
	raftassure "github.com/synodkit/synod/consensus/raft/assure"
	"github.com/synodkit/synod/consensus/tendermint"
	tendermintassure "github.com/synodkit/synod/consensus/tendermint/assure"
	"github.com/synodkit/synod/consensus/zab"
	"github.com/synodkit/synod/node"
)

// Catalog returns Synod's protocols. The first is a node's default.
func Catalog() catalog.Catalog {
	return catalog.Catalog{
		roundRobin(),
		catalog.Of(tendermint.Protocol(), "BFT with immediate finality, as in CometBFT", tendermintassure.Suite().Check),
		catalog.Of(raft.Protocol(), "a crash-tolerant log with one leader, as in etcd", raftassure.Suite().Check),
		catalog.Of(jolteon.Protocol(), "pipelined two-chain BFT, as in Aptos", assure.Of(jolteon.Spec()).Check),
		catalog.Of(zab.Protocol(), "crash-tolerant atomic broadcast, as in ZooKeeper", assure.Of(zab.Spec()).Check),
		catalog.Of(kraft.Protocol(), "a crash-tolerant log that replicas pull, as in Kafka", assure.Of(kraft.Spec()).Check),
		modSMaRt(), smartBFT(),
		algorandEntry(),
		iccEntry(),
		snowmanEntry(),
		praos(),
		gasperEntry(),
		withGrandpa("grandpa", "BABE blocks with GRANDPA finality, as in Substrate", babe),
		withGrandpa("grandpa-praos", "Praos blocks with GRANDPA finality", praos().Engine),
		withGrandpa("grandpa-leaderschedule", "round-robin leaders with GRANDPA finality", roundRobin().Engine),
		mysticetiEntry(),
		bullsharkEntry(),
	}
}

func roundRobin() catalog.Entry {
	return catalog.Entry{
		Name: "leaderschedule", Summary: "round-robin leaders and the longest chain", Traits: host.Traits{Rotates: true, Forks: true},
		Engine: func(c catalog.EngineConfig) (*node.Engine, error) {
			if c.Standby && !c.Key.IsZero() && ledger.GenesisEpoch(c.Genesis).WeightOf(c.Key.Public()) == 0 {
				c.Key = sign.PrivateKey{} // the leaders never change, so this is a full node
			}
			return node.RoundRobin(node.RoundRobinConfig{Genesis: c.Genesis, Key: c.Key, Store: c.Store})
		},
	}
}
