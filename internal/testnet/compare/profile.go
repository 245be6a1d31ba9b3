package compare

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simnet"
)

// Networks returns the names of the profiles.
func Networks() []string { return []string{"lan", "wan", "regions"} }

// profile is a simulated network and the timing that suits it.
type profile struct {
	delay, delayP99 time.Duration // one way; with regions, between the two most distant
	megabits        int           // that a node can send per second
	timeout         time.Duration // of a round or an election
	slot            time.Duration // of protocols that make blocks by the clock
	regions         bool          // delays and stake are unequal
}

func profileOf(network string) profile {
	const ms = time.Millisecond
	switch network {
	case "wan":
		return profile{40 * ms, 150 * ms, 100, 2 * time.Second, time.Second, false}
	case "regions":
		return profile{120 * ms, 180 * ms, 100, 2 * time.Second, time.Second, true}
	}
	return profile{ms / 2, 2 * ms, 1000, 500 * ms, 100 * ms, false}
}

func (p profile) String() string {
	delays := fmt.Sprintf("one-way delay %v (99th percentile %v)", p.delay, p.delayP99)
	if p.regions {
		delays = fmt.Sprintf("nodes are spread in turn over four regions, with one-way delays of 1ms within one and 35ms to %v between them; "+
			"the i-th validator has a stake of 1/i, at most %d%% of all, where a protocol has stake", p.delay, stakePercentMax)
	}
	return fmt.Sprintf("%s; %d Mbit/s per node, timeout %v, slots of %v where a protocol needs them", delays, p.megabits, p.timeout, p.slot)
}

func (p profile) links(nodes int) simnet.Config {
	if !p.regions {
		return simnet.Config{Delay: simnet.LogNormal(p.delay, p.delayP99)}
	}
	// Roughly Europe, the two coasts of North America, and East Asia.
	milliseconds := [][4]time.Duration{{1, 45, 75, 120}, {45, 1, 35, 80}, {75, 35, 1, 55}, {120, 80, 55, 1}}
	region := map[p2p.PeerID]int{}
	for i := range nodes {
		region[p2p.PeerID(home.NodeName(i))] = i % len(milliseconds)
	}
	return simnet.Config{DelayBetween: func(a, b p2p.PeerID) func(*rand.Rand) time.Duration {
		median := milliseconds[region[a]][region[b]] * time.Millisecond
		return simnet.LogNormal(median, median*3/2)
	}}
}

// stakePercentMax lets a BFT protocol outlast the crash of any one validator.
const stakePercentMax = 30

// weights returns the validators' stakes, or nil for equal ones.
func (p profile) weights(nodes int) []uint64 {
	if !p.regions || nodes*stakePercentMax < 100 {
		return nil
	}
	const first = 1000
	weights := make([]uint64, nodes)
	for limit := uint64(first); ; limit-- {
		var total uint64
		for i := range weights {
			weights[i] = min(first/uint64(i+1), limit)
			total += weights[i]
		}
		if 100*limit <= stakePercentMax*total {
			return weights
		}
	}
}
