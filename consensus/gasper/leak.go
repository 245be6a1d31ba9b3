package gasper

import (
	"fmt"
	"math"
	"math/bits"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/rule"
)

const (
	epochsToLeak   = 4  // MIN_EPOCHS_TO_INACTIVITY_PENALTY
	scoreBias      = 4  // INACTIVITY_SCORE_BIAS
	scoreRecovery  = 16 // INACTIVITY_SCORE_RECOVERY_RATE
	recoveryEpochs = 64 // of attesting, in which a whole balance comes back

	steadyQuotientMax = 1 << 20 // up to which every epoch leaks

	// From this version of the rules on, only one in slowLeakStride epochs leaks. A larger default for the
	// inactivity penalty quotient would do the same, but would rename the protocol, whose name is in
	// signatures and store keys.
	slowLeakFrom   = 3
	slowLeakStride = 256
)

// leakStride returns the number of epochs from one step of the leak to the next. Each step needs a block,
// and a chain holds at most leakBlocksMax. A slow leak therefore takes rarer steps, and not smaller ones.
func leakStride(quotient uint64) uint64 {
	stride := uint64(1)
	for quotient > steadyQuotientMax && quotient/(stride*stride) > defaultQuotient {
		stride *= 2
	}
	return stride
}

// pacedBy returns the state transition between a block and its children.
func (c beaconChain) pacedBy(parent block) beaconChain {
	c.slowLeak = parent.slowsLeak()
	return c
}

// isLeakStep reports whether the attestations of a state's previous epoch count for the leak.
func (c beaconChain) isLeakStep(s beaconState) bool {
	if c.slowLeak {
		return s.Previous.Target.Epoch%slowLeakStride == 0
	}
	return s.Previous.Target.Epoch%c.stride == 0
}

// leakWarning returns the value of host.WarningNote.
func (c beaconChain) leakWarning(l leak) string {
	var lost, total uint64
	for i, p := range l.Penalties {
		lost += p.Lost
		total += c.stake(i)
	}
	if lost == 0 {
		return ""
	}
	return fmt.Sprintf("absent validators have leaked up to %.1f%% of all balances, so less than a third of the weight can fork finality",
		math.Ceil(1000*float64(lost)/float64(total))/10)
}

// leak is the state of the inactivity leak.
type leak struct {
	Delay     uint64    // the epochs in which a majority has attested since finality last advanced
	Penalties []penalty // by member; empty if all are zero
}

type penalty struct{ Score, Lost uint64 }

// stake is a member's balance without a leak. It is scaled so that a weight of 1 can leak gradually.
func (c beaconChain) stake(member int) uint64 { return stakeIn(c.setup.Members, member) }

func stakeIn(set *consensus.Set, member int) uint64 {
	return uint64(set.At(member).Weight * max(1, 1<<56/set.Total()))
}

func (c beaconChain) balances(l leak) []uint64 {
	all := make([]uint64, c.setup.Members.Len())
	for i := range all {
		all[i] = c.stake(i)
		if i < len(l.Penalties) {
			all[i] -= l.Penalties[i].Lost
		}
	}
	return all
}

// processInactivity is process_inactivity_updates and get_inactivity_penalty_deltas. Without a
// majority nothing leaks, since that could not restore finality.
func (c beaconChain) processInactivity(s beaconState, finalized bool) leak {
	l, counts := s.Leak, c.isMajority(s.Previous.Attesters)
	if finalized {
		l.Delay = 0
	} else if counts {
		l.Delay++
	}
	leaking := l.Delay > epochsToLeak
	if !counts || leaking && !c.isLeakStep(s) || !leaking && len(l.Penalties) == 0 {
		return l
	}
	l.Penalties = make([]penalty, c.setup.Members.Len())
	copy(l.Penalties, s.Leak.Penalties)
	for i, p := range l.Penalties {
		l.Penalties[i] = c.penalize(p, c.stake(i), s.Previous.Attesters.has(rule.Peer(i)), leaking)
	}
	if !slices.ContainsFunc(l.Penalties, func(p penalty) bool { return p != penalty{} }) {
		l.Penalties = nil
	}
	return l
}

func (c beaconChain) penalize(p penalty, stake uint64, attested, leaking bool) penalty {
	divisor := scoreBias * c.quotient / (c.stride * c.stride)
	if attested {
		p.Score -= min(p.Score, 1)
	} else {
		p.Score = min(p.Score+scoreBias, divisor-1) // no balance reaches zero
	}
	if !leaking {
		p.Score -= min(p.Score, scoreRecovery)
	}
	if attested {
		p.Lost -= min(p.Lost, stake/recoveryEpochs+1)
		return p
	}
	high, low := bits.Mul64(stake-p.Lost, p.Score)
	lost, _ := bits.Div64(high, low, divisor)
	p.Lost += lost
	return p
}
