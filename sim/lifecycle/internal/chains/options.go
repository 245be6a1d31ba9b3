package chains

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"time"
)

// options are what a seed draws for a whole run.
type options struct {
	validators, fullNodes int
	weights               []uint64 // nil: 1 each

	slot, latency, sync time.Duration
	timeout, idle       time.Duration // 0: the default
	interval, retryMax  time.Duration
	epochSlots          uint64

	depth, snapshotEvery, recent int
	retain                       int // 0: no node prunes
	archive                      int // the node that keeps all blocks although others prune, or -1
	trustPeriod                  time.Duration

	bodyBytes, pending int  // limits of a block and of a mempool; 0: the ledger's
	oldRules           bool // the network begins under version 0 of its protocol's rules

	retainStates  int           // 0: the ledger's
	sparse        bool          // see linked
	signerLatency time.Duration // 0: the nodes hold their keys

	guestCount   int
	topology     topology
	faultySource bool    // a validator misbehaves in place of guests
	seating      seating // empty if the guests have no keys
}

// linked reports whether two machines dial each other. In a sparse network the genesis validators form
// pairs that do not, so that any three machines are still connected.
func (o options) linked(a, b *member) bool {
	return a.index != b.index && !(o.sparse && a.index/2 == b.index/2 && max(a.index, b.index) < o.validators)
}

func pick[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// drawOptions keeps within the ranges for which the manual promises progress.
func drawOptions(r *rand.Rand, p protocol) options {
	o := options{
		validators: pick(r, 1, 2, 3, 4, 4, 4, 4, 5, 5, 7), fullNodes: pick(r, 0, 1, 1),
		slot:    pick(r, 500*time.Millisecond, time.Second, time.Second, 2*time.Second),
		latency: pick(r, time.Millisecond, 10*time.Millisecond, 40*time.Millisecond),
		sync:    pick(r, 100*time.Microsecond, 2*time.Millisecond, 10*time.Millisecond),
		depth:   pick(r, 4, 8, 16), snapshotEvery: pick(r, 2, 4, 8), recent: pick(r, 4, 16, 64),
		retain: pick(r, 0, 8, 8, 16, 16), archive: pick(r, -1, -1, -1, 0, 1),
		retryMax: pick(r, time.Second, 2*time.Second, 10*time.Second), trustPeriod: pick(r, 0, 0, 0, time.Minute),
		bodyBytes: pick(r, 0, 16<<10, 64<<10), pending: pick(r, 0, 64, 128),
		epochSlots: pick[uint64](r, 0, 0, 0, 5, 20),
		oldRules:   p.Traits.Version > 0 && r.IntN(5) == 0,
	}
	for o.validators >= 4 && p.Tolerates(o.validators) == 0 {
		o.validators++
	}
	if p.MembersMax > 0 {
		o.validators = min(o.validators, p.MembersMax-spares)
	}
	if p.Traits.Forks {
		o.drawForks(r, p)
	} else {
		o.timeout, o.idle, o.interval = o.slot*pick[time.Duration](r, 0, 0, 1, 4), o.slot*pick[time.Duration](r, 0, 0, 3), o.slot*pick[time.Duration](r, 0, 0, 0, 2)
	}
	if most := pick[uint64](r, 1, 3, 10, 500); p.staked && most > 1 && !o.oldRules {
		for range o.validators {
			o.weights = append(o.weights, 1+most/2+r.Uint64N(most))
		}
	}
	o.retainStates, o.sparse = pick(r, 0, 1, 12), o.validators >= 4 && r.IntN(3) == 0
	if p.takesSigner {
		o.signerLatency = pick(r, 0, 0, 0, 0, time.Millisecond, 20*time.Millisecond)
	}
	return o
}

// drawForks makes the depth outlast the faults of the network, and epochs long enough for that depth.
func (o *options) drawForks(r *rand.Rand, p protocol) {
	o.slot, o.retryMax, o.depth = max(o.slot, time.Second), min(o.retryMax, 2*time.Second), pick(r, 16, 20)
	switch {
	case p.Traits.Ticks:
		o.depth, o.epochSlots = 48, pick[uint64](r, 50, 100)
	case p.lottery:
		o.epochSlots = 20 * uint64(o.depth)
	}
}

// blockTime is the mean time between two blocks of an idle network, at most.
func (o options) blockTime(p protocol) time.Duration {
	if p.Traits.Forks {
		return 2 * o.slot
	}
	return max(o.slot, o.interval) + min(o.idle, 3*o.slot) // the clients end a longer wait
}

// timeouts returns so many timeouts of a first round.
func (o options) timeouts(n int) time.Duration { return time.Duration(n) * cmp.Or(o.timeout, 2*o.slot) }

// window is how many of its newest blocks a node that prunes may hold.
func (o options) window() int { return o.retain + o.depth + 3*o.snapshotEvery }

// String lists the options for the history of a run.
func (o options) String() string {
	return fmt.Sprintf("%d validators with weights %v, %d full nodes; slot %v, latency %v, sync %v, timeout %v, idle %v, interval %v, "+
		"redial %v; epochs of %d slots; depth %d, retain %d, archive %d, snapshot every %d, recent %d, trust period %v; "+
		"block %d bytes, mempool %d; old rules %t; states %d, sparse %t, signer latency %v (0, -1 and [] mean the default or none)",
		o.validators, o.weights, o.fullNodes, o.slot, o.latency, o.sync, o.timeout, o.idle, o.interval,
		o.retryMax, o.epochSlots, o.depth, o.retain, o.archive, o.snapshotEvery, o.recent, o.trustPeriod,
		o.bodyBytes, o.pending, o.oldRules, o.retainStates, o.sparse, o.signerLatency)
}
