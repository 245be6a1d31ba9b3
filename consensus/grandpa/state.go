package grandpa

import (
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

type pool = rule.Pool[uint64, branch]

// State is one replica's state under one voter set. It belongs to the rules.
type State opaque.State

// state holds the cells of a State.
type state struct {
	*protocol
	epoch  host.Epoch
	quorum uint64

	// The round and the replica's own messages are durable. The host replays the others' messages,
	// from which all else follows again.
	round                                    *rule.Var[uint64]
	prevotes, precommits, hints, suggestions *pool

	final      *rule.Var[finalBlock]
	unapplied  *rule.Var[[]finalBlock] // whose precommits the host still needs
	oldestKept *rule.Var[uint64]       // the round below which precommits were forgotten since the start
	previous   *rule.Var[outcome]      // of the round before
	quiet      *rule.Var[uint64]       // the last round at whose end the producer had no block to finalize

	head     *rule.Var[branch] // the best chain; its blocks are valid and stored here
	checking *rule.Var[branch] // the part of this round's suggestion that was last sent for validation
	building *rule.Var[draft]

	prevoteTimer, precommitTimer *rule.Timer // unarmed while the round is idle
}

// outcome is what a completable round leaves to the next.
type outcome struct {
	Completable     bool
	Ghost, Estimate branch
}

// draft is a block that the host has been asked to build.
type draft struct {
	Round  uint64
	Parent branch
}

func newState(space *rule.Space, p *protocol, e host.Epoch) *state {
	return &state{
		protocol: p, epoch: e, quorum: uint64(consensus.TwoThirds(e.Members.Total())),

		round:       rule.Durable(space, "round", uint64(1)),
		prevotes:    p.prevote.Pool(space, e),
		precommits:  p.precommit.Pool(space, e),
		hints:       p.hint.Pool(space, e),
		suggestions: p.suggestion.Pool(space, e),

		final:      rule.Volatile(space, "final", finalBlock{Height: e.First - 1}),
		unapplied:  rule.Volatile[[]finalBlock](space, "unapplied", nil),
		oldestKept: rule.Volatile(space, "oldest kept round", uint64(0)),
		previous:   rule.Volatile(space, "previous round", outcome{}),
		quiet:      rule.Volatile(space, "quiet round", uint64(0)),
		head:       rule.Volatile(space, "head", branch{}),
		checking:   rule.Volatile(space, "checking", branch{}),
		building:   rule.Volatile(space, "building", draft{}),

		prevoteTimer:   space.Timer("prevote timer"),
		precommitTimer: space.Timer("precommit timer"),
	}
}

func (s *state) pathTo(tx *rule.Tx, b branch) path   { return s.final.Get(tx).pathTo(b) }
func (s *state) branchOf(tx *rule.Tx, p path) branch { return branch{s.final.Get(tx).Height, p} }
func (s *state) estimate(tx *rule.Tx) path           { return s.pathTo(tx, s.previous.Get(tx).Estimate) }
func (s *state) primary(tx *rule.Tx) rule.Peer       { return primary(s.epoch, s.round.Get(tx)) }

// count returns the votes of a round. It returns none before a quorum has voted, since the rules
// conclude nothing from fewer.
func (s *state) count(tx *rule.Tx, votes *pool, round uint64) tally {
	t, final := tally{total: uint64(s.epoch.Members.Total()), quorum: s.quorum}, s.final.Get(tx)
	if votes.WeightAny(tx, round) >= s.quorum {
		for voter := range s.epoch.Members.Len() {
			t = t.with(final, uint64(s.epoch.Members.At(voter).Weight), votes.By(tx, rule.Peer(voter), round))
		}
	}
	return t
}

// outcome returns the zero outcome unless the round is completable. Round 0 is so by definition.
func (s *state) outcome(tx *rule.Tx, round uint64) outcome {
	if round == 0 {
		return outcome{Completable: true}
	}
	if precommits := s.count(tx, s.precommits, round); precommits.seen >= s.quorum {
		prevotes := s.count(tx, s.prevotes, round)
		if estimate, ok := conclude(prevotes, precommits); ok {
			return outcome{true, s.branchOf(tx, prevotes.ghost()), s.branchOf(tx, estimate)}
		}
	}
	return outcome{}
}

func (s *state) completable(tx *rule.Tx) bool { return s.outcome(tx, s.round.Get(tx)).Completable }

// bestChain returns the best chain that contains the previous round's estimate, or the primary's
// higher one if that lies below the previous ghost (Best-PreVote-Candidate).
func (s *state) bestChain(tx *rule.Tx) path {
	base := s.estimate(tx)
	if ghost := s.pathTo(tx, s.previous.Get(tx).Ghost); ghost != base {
		for _, b := range s.hints.By(tx, s.primary(tx), s.round.Get(tx)) {
			if hint := s.pathTo(tx, b); hint.extends(base) && ghost.extends(hint) {
				base = hint
			}
		}
	}
	if head := s.pathTo(tx, s.head.Get(tx)); head.extends(base) {
		return head
	}
	return base
}

// fruitless returns how many rounds have ended in a row with a block waiting and none finalized.
// Rounds without a block do not count, since one Byzantine voter can start any number of them.
func (s *state) fruitless(tx *rule.Tx) uint64 {
	ended := s.round.Get(tx) - 1
	return ended - min(ended, max(s.final.Get(tx).Round, s.quiet.Get(tx)))
}

// noteQuiet is called at the start of a round.
func (s *state) noteQuiet(tx *rule.Tx) {
	if !s.standalone && s.estimate(tx) == "" && s.pathTo(tx, s.head.Get(tx)) == "" {
		s.quiet.Set(tx, s.round.Get(tx)-1)
	}
}

// signed reports whether the replica has signed a message of a pool in the current round.
func (s *state) signed(tx *rule.Tx, p *pool) bool {
	_, signed := p.Own(tx, s.round.Get(tx))
	return signed
}
