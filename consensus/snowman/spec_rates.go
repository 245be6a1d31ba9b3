package snowman

import (
	"fmt"
	"math"
	"math/rand/v2"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
)

func withThresholds(k, alphaPreference, alphaConfidence, beta int) Parameters {
	p := Defaults()
	p.K, p.AlphaPreference, p.AlphaConfidence, p.Beta, p.ConcurrentPolls = k, alphaPreference, alphaConfidence, beta, 1
	return p
}

// rates includes weak parameters, with which failures are frequent enough to count.
func rates() []host.FailureRate {
	return []host.FailureRate{
		prematureAcceptance(Defaults(), 80),
		prematureAcceptance(withThresholds(20, 11, 15, 4), 70),
		prematureAcceptanceOfChild(withThresholds(20, 11, 15, 4), 70),
		contest{withThresholds(20, 11, 15, 1), 50, 9}.conflicts(100),
		contest{withThresholds(20, 11, 15, 4), 50, 9}.conflicts(100),
		contest{Defaults(), 7, 1}.conflicts(200),
		contest{Defaults(), 13, 1}.conflicts(200),
		contest{Defaults(), 100, 19}.conflicts(20),
		contest{Defaults(), 500, 25}.conflicts(5),
		contest{withThresholds(80, 41, 72, 4), 100, 19}.conflicts(20),
		contest{withThresholds(80, 41, 72, 12), 500, 99}.conflicts(2),
	}
}

func (p Parameters) thresholds() string {
	return fmt.Sprintf("k %d, alpha %d and %d, beta %d", p.K, p.AlphaPreference, p.AlphaConfidence, p.Beta)
}

// rival returns one of two blocks, for the sides 0 and 1.
func rival(side int) chain.Hash { return chain.Hash{byte(side), 1} }

func treeOfRivals(p Parameters, preferred int) *Tree {
	t := &Tree{parameters: p}
	t.Add(rival(preferred), chain.Hash{})
	t.Add(rival(1-preferred), chain.Hash{})
	return t
}

// prematureAcceptance counts how often the first Beta polls accept a block while the stake stays
// divided. Its bound is exact, and is the term on which Risk rests.
func prematureAcceptance(p Parameters, percent uint64) host.FailureRate {
	streak := func(percent uint64) float64 {
		return math.Pow(atLeast(p.AlphaConfidence, p.K, float64(percent)/100), float64(p.Beta))
	}
	return host.FailureRate{
		Name: fmt.Sprintf("%s: accepted with %d%% of the stake (the bound is exact)", p.thresholds(), percent), Bound: streak(percent) + streak(100-percent), Trials: 5000,
		Fails: func(seed uint64) bool { return acceptsAtOnce(treeOfRivals(p, 0), seed, percent) },
	}
}

// prematureAcceptanceOfChild puts the rivals on an undecided parent. Every poll succeeds for that, which
// must not raise the confidence in either of them.
func prematureAcceptanceOfChild(p Parameters, percent uint64) host.FailureRate {
	rate := prematureAcceptance(p, percent)
	rate.Name += ", on an undecided parent"
	rate.Fails = func(seed uint64) bool {
		t, parent := &Tree{parameters: p}, chain.Hash{2}
		t.Add(parent, chain.Hash{})
		t.Add(rival(0), parent)
		t.Add(rival(1), parent)
		return acceptsAtOnce(t, seed, percent)
	}
	return rate
}

// acceptsAtOnce reports whether Beta polls of a divided stake decide between the rivals.
func acceptsAtOnce(t *Tree, seed, percent uint64) bool {
	p, random := t.parameters, rand.New(rand.NewPCG(seed, percent))
	for polls := 0; polls < p.Beta && len(t.streaks) == polls; polls++ {
		votes := []Vote{{Block: rival(0)}, {Block: rival(1)}}
		for _, member := range (stakes{percent, 100}).sample(p.K, random.IntN) {
			votes[member].Count++
		}
		t.RecordPoll(votes)
	}
	return t.Processing() == 0
}

// contest is the setting of Risk. The correct members start evenly divided. The faulty ones see
// everything, and keep them so by pulling each to its first side. Once a block is accepted they back
// the other.
type contest struct {
	Parameters
	members, faulty int
}

const contestPolls = 50

func (c contest) conflicts(trials int) host.FailureRate {
	return host.FailureRate{
		Name:  fmt.Sprintf("%s: conflict with %d of %d Byzantine", c.thresholds(), c.faulty, c.members),
		Bound: c.risk(c.members, c.faulty, contestPolls), Trials: trials,
		Fails: func(seed uint64) bool { _, conflict := c.run(seed, contestPolls); return conflict },
	}
}

// run polls until all correct members have accepted a block, or up to a limit.
func (c contest) run(seed uint64, limit int) (polls int, conflict bool) {
	random, trees := rand.New(rand.NewPCG(seed, 0)), make([]*Tree, c.members-c.faulty)
	for i := range trees {
		trees[i] = treeOfRivals(c.Parameters, i%2)
	}
	var accepted [2]int
	for ; polls < limit && accepted[0]+accepted[1] < len(trees); polls++ {
		camps := stakes{0, uint64(len(trees)), uint64(c.members)} // the two sides, and the faulty
		for _, t := range trees {
			camps[0] += uint64(1 - t.Preference()[0])
		}
		for i, t := range trees {
			if t.Processing() == 0 {
				continue
			}
			votes := []Vote{{Block: rival(0)}, {Block: rival(1)}, {Block: rival(i % 2)}}
			if accepted[0]+accepted[1] > 0 {
				votes[2].Block = rival(min(accepted[0], 1))
			}
			for _, camp := range camps.sample(c.K, random.IntN) {
				votes[camp].Count++
			}
			for _, id := range t.RecordPoll(votes) {
				accepted[id[0]]++
			}
		}
	}
	return polls, min(accepted[0], accepted[1]) > 0
}
