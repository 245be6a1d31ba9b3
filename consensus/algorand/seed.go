package algorand

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
)

// The round constants of abft-parameters.
const (
	seedLookback        = 2
	seedRefreshInterval = 80
)

// seeds is what a round needs of the ledger (abft-messages-seed). Each decision carries it, so a
// replica can start from any one.
type seeds struct {
	Round   uint64
	Epoch   chain.Hash               // host.Epoch.Digest
	Recent  [seedLookback]chain.Hash // the seeds of the last rounds, by round modulo the lookback
	Anchors [seedLookback]chain.Hash // the blocks of the rounds of the last refresh
}

func firstSeeds(e host.Epoch) seeds { return seeds{Round: e.First, Epoch: e.Digest()} }

func hash(parts ...[]byte) chain.Hash { return chain.HashOf(slices.Concat(parts...)) }

func (q seeds) id() chain.Hash {
	return hash(binary.BigEndian.AppendUint64(nil, q.Round), q.Epoch[:], q.Recent[0][:], q.Recent[1][:], q.Anchors[0][:], q.Anchors[1][:])
}

// String is the round, for counterexamples.
func (q seeds) String() string { return fmt.Sprint("of round ", q.Round) }

// seedInput has the seed of the round before the last. It is the VRF input for the next seed.
func (q seeds) seedInput() []byte {
	return binary.BigEndian.AppendUint64(slices.Concat([]byte("synod/algorand/1"), q.Epoch[:], q.Recent[q.Round%seedLookback][:]), q.Round)
}

func (q seeds) ticketInput(at slot) []byte {
	return append(binary.BigEndian.AppendUint64(q.seedInput(), at.Period), byte(at.Step))
}

func (q seeds) refreshes() bool { return q.Round%(seedLookback*seedRefreshInterval) < seedLookback }

// derive returns the seed of a new block. output is its proposer's VRF of seedInput, which counts
// only in period 0: making a period fail must not offer a choice among more seeds.
func (q seeds) derive(period uint64, proposer consensus.ID, output chain.Hash) chain.Hash {
	alpha := hash(q.seedInput())
	if period == 0 {
		alpha = hash(output[:], []byte(proposer))
	}
	if q.refreshes() {
		return hash(alpha[:], q.Anchors[q.Round%seedLookback][:])
	}
	return hash(alpha[:])
}

// after returns the seeds of the round after the one that decides v.
func (q seeds) after(v value) seeds {
	q.Recent[q.Round%seedLookback] = v.Seed
	if q.refreshes() {
		q.Anchors[q.Round%seedLookback] = v.Body
	}
	q.Round++
	return q
}
