package combinations

import (
	"context"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/store"
)

// members is the size of each part's cluster. A quorum needs both, so no part works without its network.
const members = 2

// part is a module or a server, as a program starts it on all members.
type part struct {
	title string
	start starter

	// Two parts must refuse to share a store if they have one of these names in common, and must share it otherwise.
	keys []string
	// The same holds for a network.
	protocols []string
}

func (p part) String() string { return p.title }

type starter func(ctx context.Context, s *registry.Scope, at site) (use, error)

// use makes the nth change of a part, counted from 1 over all lives. It fails unless the part then has all of its own
// changes, and none of another part.
type use func(ctx context.Context, n int) error

// site is where an instance runs in one life.
type site struct {
	*instance
	stores   [members]store.Store
	networks [members]*simnet.Node
}

func allParts() []part {
	names := func(all ...string) []string { return all }
	return []part{
		{"pool", startPool, names("pool"), nil},
		{"chain", startChain, names("chain"), nil},
		{"state tree", startTree(""), names("tree"), nil},
		{"state tree with a longer prefix", startTree("state/b/"), names("tree b"), nil},
		{"relay", startRelay, names("chain", "pool"), names("blocks")},
		{"endpoint a", startEndpoint("a"), nil, names("endpoint a")},
		{"endpoint b", startEndpoint("b"), nil, names("endpoint b")},
		{"machine a", startMachine("a"), nil, names("machine a")},
		{"machine b", startMachine("b"), nil, names("machine b")},
		{"Tendermint replica", startReplicas(tendermint.Protocol(), 1), names("tendermint"), names("host")},
		{"Tendermint replicas of two clusters", startReplicas(tendermint.Protocol(), 2), names("tendermint"), names("host")},
		{"Raft log", startLog(""), names("log"), names("host")},
		{"Raft log of group b", startLog("b"), names("log b"), names("host")},
		{"Raft service", startService(raft.Protocol(), "", "a"), names("log", "group", "map a"), names("host")},
		{"Raft service of group b", startService(raft.Protocol(), "b", "b"), names("log b", "group b", "map b"), names("host")},
		{"Tendermint service", startService(tendermint.Protocol(), "", "b"), names("group", "map b"), names("host")},
		{"BFT chain", startBFTChain, names("chain", "pool", "tendermint"), names("blocks", "host")},
		{"round-robin node", startNodes(nil), names("chain", "pool"), names("blocks")},
		{"Tendermint node", startNodes(tendermint.Protocol()), names("chain", "pool", "tendermint"), names("blocks", "host")},
		{"Raft node", startNodes(raft.Protocol()), names("chain", "pool", "log"), names("blocks", "host")},
	}
}

func key(member int) sign.PrivateKey { return sign.KeyFromSeed([32]byte{byte(member + 1)}) }

func peerID(member int) p2p.PeerID { return service.IDOf(key(member).Public()) }

// others returns the addresses that a member dials.
func others(member int) []string { return []string{string(peerID((member + 1) % members))} }

// cluster differs between any two instances.
func (at site) cluster() chain.Hash { return chain.HashOf([]byte(at.name)) }

// word is the content of the nth change.
func (at site) word(n int) string { return fmt.Sprint(at.name, "-", n) }

// expect fails unless got is the first n changes.
func (at site) expect(n int, got []string) error {
	var want []string
	for i := range n {
		want = append(want, at.word(i+1))
	}
	if !slices.Equal(got, want) {
		return fmt.Errorf("it holds %q, want %q", got, want)
	}
	return nil
}
