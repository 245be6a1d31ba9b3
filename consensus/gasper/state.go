package gasper

import (
	"cmp"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/internal/forkchoice"
)

// State is one replica's state for one set of members. It belongs to the rules.
type State opaque.State

// state holds the cells of a State.
type state struct {
	beaconChain

	// Durable, as are the replica's own messages in the pools.
	signed       *rule.Var[protection]
	equivocators *rule.Var[memberSet] // equivocating_indices
	fetched      *rule.Var[[]fetchedBlock]
	lastVoted    *rule.Var[root] // the head of its last attestation

	// The Store of the fork choice. After a restart the host replays the facts that it was made of.
	slot     *rule.Var[uint64]
	deadline *rule.Timer // for this slot's attestations; unarmed before the first tick
	tree     *rule.Var[tree]
	choice   *rule.Var[forkchoice.Store]
	boost    *rule.Var[forkchoice.Boost]

	requests  *rule.Var[uint64]    // the number of host.Validate
	backings  *rule.Var[[]backing] // as of the start of the slot
	preferred *rule.Var[root]
	draft     *rule.Var[position] // the slot and the parent of the last host.Build
	decided   *rule.Var[position] // the last certificate that the host was given
	offers    *rule.Var[[]offer]  // the newest
	grown     *rule.Var[uint64]   // the slot in which the table began, or last imported a block of a new height
	backoff   *rule.Var[uint64]   // the slot at which it ends; see watchCongestion
	warning   *rule.Var[string]   // the last host.WarningNote

	blocks       *rule.Pool[uint64, block]
	attestations *rule.Pool[uint64, attestation]
	finality     *rule.Pool[uint64, root]
}

type position struct {
	Slot uint64
	Root root
}

func newState(space *rule.Space, p *protocol, e host.Epoch) *state {
	c := newChain(p, e)
	genesis := c.genesis()
	return &state{
		beaconChain: c,

		signed:       rule.Durable(space, "slashing protection", protection{}),
		equivocators: rule.Durable(space, "equivocators", memberSet("")),
		fetched:      rule.Durable[[]fetchedBlock](space, "fetched blocks", nil),
		lastVoted:    rule.Durable(space, "last voted head", root{}),

		slot:     rule.Volatile(space, "slot", uint64(0)),
		deadline: space.Timer("attestation deadline"),
		tree:     rule.Volatile(space, "blocks", tree{genesis}),
		choice:   rule.Volatile(space, "fork choice", c.newChoice(genesis)),
		boost:    rule.Volatile(space, "boost", forkchoice.Boost{}),

		requests:  rule.Volatile(space, "requests", uint64(0)),
		backings:  rule.Volatile[[]backing](space, "backings", nil),
		preferred: rule.Volatile(space, "preferred", genesis.Root),
		draft:     rule.Volatile(space, "draft", position{}),
		decided:   rule.Volatile(space, "decided", position{}),
		offers:    rule.Volatile[[]offer](space, "offers", nil),
		grown:     rule.Volatile(space, "grown", uint64(0)),
		backoff:   rule.Volatile(space, "backoff", uint64(0)),
		warning:   rule.Volatile(space, "warning", ""),

		blocks:       p.blockKind.Pool(space, e),
		attestations: p.attestationKind.Pool(space, e),
		finality:     p.finalityKind.Pool(space, e),
	}
}

// newChoice is get_forkchoice_store.
func (c beaconChain) newChoice(anchor *entry) forkchoice.Store {
	return forkchoice.New(c.pulledUp(anchor), c.balances(anchor.State.Leak))
}

// pulledUp is compute_pulled_up_tip: it adds what the block's attestations will justify.
func (c beaconChain) pulledUp(e *entry) forkchoice.Block {
	ended := c.advance(e, e.State.epoch()+1)
	return forkchoice.Block{Root: e.Root, Epoch: e.State.epoch(), Realized: e.State.checkpoints(), Unrealized: ended.checkpoints()}
}

func (s *state) epoch(tx *rule.Tx) uint64 { return s.slot.Get(tx) / s.slots }

// epochStart returns the first slot of the epoch that lies so many before the current one.
func (s *state) epochStart(tx *rule.Tx, back uint64) uint64 {
	return (max(s.epoch(tx), back) - back) * s.slots
}

func (s *state) anchor(tx *rule.Tx) *entry { return s.tree.Get(tx)[0] }

func (s *state) checkpoints(tx *rule.Tx) forkchoice.Checkpoints {
	return s.choice.Get(tx).Checkpoints(s.epoch(tx))
}

func (s *state) head(tx *rule.Tx) *entry {
	return s.tree.Get(tx).find(s.choice.Get(tx).Head(s.checkpoints(tx).Justified, s.epoch(tx), s.boost.Get(tx)))
}

// justifiedBalances returns the balances in the state of the justified block.
func (s *state) justifiedBalances(tx *rule.Tx, c forkchoice.Store) []uint64 {
	justified := cmp.Or(s.tree.Get(tx).find(c.Checkpoints(s.epoch(tx)).Justified.Root), s.anchor(tx))
	return s.balances(justified.State.Leak)
}

// reweigh stores the fork choice, with the balances of get_attestation_score.
func (s *state) reweigh(tx *rule.Tx, c forkchoice.Store) {
	balances, equivocators := s.justifiedBalances(tx, c), s.equivocators.Get(tx)
	for i := range balances {
		if equivocators.has(rule.Peer(i)) {
			balances[i] = 0
		}
	}
	c.SetBalances(balances)
	s.choice.Set(tx, c)
}

// recentVotes returns the attestations of the previous and the current epoch whose slot is over.
func (s *state) recentVotes(tx *rule.Tx) (votes []vote) {
	for slot := s.epochStart(tx, 1); slot < s.slot.Get(tx); slot++ {
		for _, a := range s.attestations.Values(tx, slot) {
			votes = append(votes, s.attestations.Facts(tx, slot, a)...)
		}
	}
	return votes
}
