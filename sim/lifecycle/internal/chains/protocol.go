package chains

import (
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/store"
)

// protocol is a catalogue entry with the properties that only its engine shows.
type protocol struct {
	catalog.Entry
	staked  bool // its validators come from the ledger
	lottery bool // it needs stake that is settled an epoch ahead

	takesSigner bool // a validator's key may be in another process
	needsLinks  bool // its validators exchange direct messages, which no full node relays
}

func describe(e catalog.Entry) (protocol, error) {
	public := keyOf(0).Public()
	g := chain.Genesis{Network: "probe", Start: time.Unix(1, 0).UTC(), SlotLength: time.Second, Keys: [][]byte{public[:]}}
	engine, err := e.Engine(catalog.EngineConfig{Genesis: g, Store: store.NewMemory()})
	if err != nil {
		return protocol{}, err
	}
	_, refusal := e.Engine(catalog.EngineConfig{Genesis: g, Store: store.NewMemory(), Key: sign.ExternalKey(public, &signer{key: keyOf(0)})})
	lottery := engine.Stake && engine.Forks != nil // such an engine refuses a signer only when its node starts
	direct := slices.ContainsFunc(engine.Sessions, func(s node.Session) bool { return strings.HasSuffix(s.Protocol.Name, "-direct") })
	return protocol{Entry: e, needsLinks: direct || e.Traits.Log, staked: engine.Stake, lottery: lottery, takesSigner: refusal == nil && !lottery}, nil
}

// byDepth reports whether blocks become final by their depth, and not by votes.
func (p protocol) byDepth() bool { return p.Traits.Quorum == nil }

// quorum returns the weight with which the network makes progress and can prove a snapshot.
func (p protocol) quorum(total uint64) uint64 {
	if p.byDepth() {
		return uint64(consensus.TwoThirds(consensus.Weight(total)))
	}
	return uint64(p.Traits.Quorum(consensus.Weight(total)))
}

// decisionsKept is for how many blocks a protocol's decisions outlast them, with their transactions.
func (p protocol) decisionsKept() int {
	if p.Traits.Merges {
		return 16
	}
	return 0
}

// fewestTolerant returns the size of the smallest network, from four on, that tolerates a faulty validator.
func (p protocol) fewestTolerant() int {
	n := 4
	for p.Tolerates(n) == 0 {
		n++
	}
	return n
}
