package bftchain_test

import (
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// campaignEpisode begins and ends with all nodes running.
type campaignEpisode struct {
	name string
	play func(*campaignRun)
}

func campaignEpisodes() []campaignEpisode {
	return []campaignEpisode{
		{"an expiring backlog", (*campaignRun).expireBacklog},
		{"a rest", (*campaignRun).rest},
		{"an absence", (*campaignRun).returnToBusyChain},
		{"restarts", (*campaignRun).restart},
	}
}

// expireBacklog fills a node's pool while the chain has no quorum, and lets those tickets expire. The node must
// take a ticket afterwards.
func (r *campaignRun) expireBacklog() {
	random := env.Rand(r.ctx)
	order := random.Perm(campaignValidators)
	down, holder := order[:2], campaignPick(random, order[2], order[2], campaignFollower)
	r.crash(down...)
	r.pass(time.Second)
	for range campaignPick(random, 0, 0, 2) {
		r.offer(holder, 0)
	}
	for expires := r.slotIn(10 * time.Second); r.offer(holder, expires); {
	}
	r.pass(20 * time.Second)
	if random.IntN(2) == 0 {
		r.crash(holder)
		r.start(holder)
	}
	r.start(down...)
	r.converge()
	r.submit(holder, 0)
}

// rest leaves the chain alone with a ticket that only Apply refuses. The chain must then rest, or with Idle keep time.
func (r *campaignRun) rest() {
	if !r.checksExpiry {
		r.submit(env.Rand(r.ctx).IntN(campaignSize), 1)
	}
	r.pass(time.Minute)
	r.converge()
	r.pass(10 * time.Second) // a pipeline makes a few more blocks
	before, began := r.tip(0), r.slotIn(0)
	r.pass(time.Minute)
	_, traits := r.protocol.Describe()
	switch after := r.tip(0); {
	case r.idle == 0 && !traits.Ticks && after != before:
		r.fail(0, fmt.Sprint("rest at height ", before.BlockNo))
	case r.idle > 0 && after.Point.Slot < began:
		r.fail(0, "make a block with the time of the last minute")
	}
}

// returnToBusyChain keeps a node away until its peers have pruned the blocks that it lacks. It must catch up
// while they go on making and pruning blocks, however long the snapshot takes.
func (r *campaignRun) returnToBusyChain() {
	random := env.Rand(r.ctx)
	absent := random.IntN(campaignSize)
	source := (absent + 1) % campaignValidators
	pause := max(r.genesis.SlotLength, 100*time.Millisecond)
	left := r.tip(absent).BlockNo
	r.crash(absent)
	r.repeat(source, "make and prune blocks", pause, func() bool {
		r.offer(source, 0)
		passed := r.tip(source).BlockNo
		if r.retain > 0 {
			passed = stm.Peek(r.ctx, r.node(source).Chain.Base).BlockNo
		}
		return passed > left+chain.BlockNo(r.snapshotEvery)
	})
	goal := r.tip(source).BlockNo
	r.start(absent)
	if random.IntN(3) == 0 { // its peers must not wait for a transfer that it has abandoned
		r.pass(time.Duration(random.Int64N(int64(3 * time.Second))))
		r.crash(absent)
		r.start(absent)
	}
	r.repeat(absent, "catch up with a busy chain", pause, func() bool {
		r.offer(source, 0)
		return r.tip(absent).BlockNo >= goal
	})
}

// restart takes the power from some or all nodes, while tickets are on their way.
func (r *campaignRun) restart() {
	random := env.Rand(r.ctx)
	for range 3 {
		for range 3 {
			r.submit(random.IntN(campaignSize), 0)
			r.pass(time.Duration(random.Int64N(int64(100 * time.Millisecond))))
		}
		down := random.Perm(campaignSize)[:1+random.IntN(campaignSize)]
		r.crash(down...)
		r.pass(campaignPick(random, 0, time.Second, 10*time.Second))
		r.start(down...)
	}
}
