package snowman

import (
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/leaders"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/internal/pacing"
	"github.com/synodkit/synod/consensus/rule"
)

// State is one replica's state in one epoch. It belongs to the rules.
type State opaque.State

// state holds the cells of a State.
type state struct {
	messages
	parameters       Parameters
	epoch            host.Epoch
	stakes           stakes
	names            leaders.Names
	turns            *leaders.Sequence
	twoThirds, third uint64
	timeout          time.Duration // of a proposer's window, and the shortest of a query

	// Durable, as are the member's own messages in the pools.
	branches *rule.Var[branches]
	accepted *rule.Var[[]chain.Hash] // up to the root; they reach back to the last applied block
	starts   *rule.Var[uint64]

	decided, applied *rule.Var[uint64]
	frontiers        *rule.Var[[]frontier] // empty once the member has bootstrapped
	reported         *rule.Var[host.Entered]

	streaks    *rule.Var[[]int]
	batch      *rule.Var[batch]
	benched    *rule.Var[[]rule.Peer] // ascending; they have let a query time out
	backoff    *rule.Var[backoff]
	queryTimer *rule.Timer
	pauseTimer *rule.Timer

	hints       *rule.Var[[]offer]
	requests    *rule.Var[[]request]
	draft       *rule.Var[draft]
	tokens      *rule.Var[uint64]
	hasWork     *rule.Var[bool]
	window      *rule.Var[int] // windows that have passed since the preferred head changed
	windowTimer *rule.Timer
	retryTimer  *rule.Timer

	proposals   *rule.Pool[proposalSlot, block]
	acceptances *rule.Pool[uint64, chain.Hash]
}

func newState(space *rule.Space, p Parameters, m messages, e host.Epoch) *state {
	names := leaders.NamesOf(e.Members)
	return &state{
		messages: m, parameters: p, epoch: e, stakes: stakesOf(e.Members),
		names: names, turns: leaders.NewSequence(e.Rotation, e.Applied+1),
		twoThirds: uint64(consensus.TwoThirds(e.Members.Total())),
		third:     uint64(consensus.OneThird(e.Members.Total())),
		timeout:   pacing.Interval(e.Pace, 0),

		branches: rule.Durable(space, "branches", branches{root: block{Height: e.First - 1}}),
		accepted: rule.Durable[[]chain.Hash](space, "accepted", nil),
		starts:   rule.Durable(space, "starts", uint64(0)),

		decided:   rule.Volatile(space, "decided", e.Applied),
		applied:   rule.Volatile(space, "applied", e.Applied),
		frontiers: rule.Volatile(space, "frontiers", []frontier{{Member: e.Self}}),
		reported:  rule.Volatile(space, "reported", host.Entered{}),

		streaks:    rule.Volatile[[]int](space, "confidence", nil),
		batch:      rule.Volatile(space, "polls", batch{}),
		benched:    rule.Volatile(space, "benched", names.Decode(e.Notes[benchedNote])),
		backoff:    rule.Volatile(space, "backoff", notedBackoff(e)),
		queryTimer: space.Timer("query timer"),
		pauseTimer: space.Timer("pause timer"),

		hints:       rule.Volatile[[]offer](space, "hints", nil),
		requests:    rule.Volatile[[]request](space, "requests", nil),
		draft:       rule.Volatile(space, "draft", draft{}),
		tokens:      rule.Volatile(space, "tokens", uint64(0)),
		hasWork:     rule.Volatile(space, "work", false),
		window:      rule.Volatile(space, "window", 0),
		windowTimer: space.Timer("window timer"),
		retryTimer:  space.Timer("retry timer"),

		proposals:   m.proposal.Pool(space, e),
		acceptances: m.acceptance.Pool(space, e),
	}
}

func (s *state) tree(tx *rule.Tx) *Tree {
	return &Tree{s.parameters, s.branches.Get(tx), s.streaks.Get(tx)}
}

// setTree writes to the disk only if more than the confidence has changed.
func (s *state) setTree(tx *rule.Tx, t *Tree) {
	was := s.branches.Get(tx)
	s.streaks.Set(tx, t.streaks)
	if was.root == t.root && was.final == t.final && slices.Equal(was.blocks, t.blocks) {
		return
	}
	s.branches.Set(tx, t.branches)
	if was.root != t.root {
		s.hints.Set(tx, nil)
		remove(tx, s.requests, func(r request) bool { return r.Block.Height <= t.root.Height })
	}
	if was.head().ID != t.head().ID {
		s.hasWork.Set(tx, false)
		s.window.Set(tx, 0)
		s.windowTimer.Stop(tx)
	}
}

// chainFrom returns the accepted and preferred blocks from a height on, if it still has that height.
func (s *state) chainFrom(tx *rule.Tx, height uint64) []chain.Hash {
	t, accepted := s.branches.Get(tx), s.accepted.Get(tx)
	first := t.root.Height + 1 - uint64(len(accepted))
	if height < first {
		return nil
	}
	ids := t.preferred(append(make([]chain.Hash, 0, 2*depthMax+1), accepted...))
	ids = ids[min(height-first, uint64(len(ids))):]
	return append([]chain.Hash(nil), upTo(ids, depthMax)...)
}

func (s *state) stakeOf(member rule.Peer) uint64 {
	return uint64(s.epoch.Members.At(int(member)).Weight)
}

func upTo[T any](list []T, n int) []T { return list[:min(n, len(list))] }

func add[T any](tx *rule.Tx, list *rule.Var[[]T], x T) {
	list.Set(tx, append(slices.Clip(list.Get(tx)), x))
}

func remove[T any](tx *rule.Tx, list *rule.Var[[]T], unwanted func(T) bool) {
	if all := list.Get(tx); slices.ContainsFunc(all, unwanted) {
		list.Set(tx, slices.DeleteFunc(slices.Clone(all), unwanted))
	}
}
