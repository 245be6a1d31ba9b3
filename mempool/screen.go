package mempool

import (
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/internal/erase"
)

// Screen returns the entries that try accepts as one block, and those that it refuses even alone. Give the
// latter to [Pool.Reject]. Without it, a rule that only Apply knows, such as an expiry or a limit per block,
// would halt every producer. The entries are those of a block on state, as from [Backlog.FitEntries].
//
// try makes the block of some entries, and returns why Apply refuses it. It must also refuse a body over
// chain.BodyBytesMax, as chain.NewBlock does. Screen calls it once if it accepts all entries. Otherwise it
// calls it for each entry and up to 67 times more, and the last trial that has passed is that of the result.
//
// If try refuses the empty block, nothing is rejected. If no trial passes, as when Apply wants a proof that the
// trial lacks, the entries are returned unchanged. The only error is one of try or Check that wraps
// ledger.ErrLocal, which says nothing about any entry.
func Screen[S, X any](l Ledger[S, X], state S, entries []Entry[X], try func([]Entry[X]) error) ([]Entry[X], []Rejection, error) {
	pick := func(indexes []int) []Entry[X] {
		picked := make([]Entry[X], len(indexes))
		for at, i := range indexes {
			picked[at] = entries[i]
		}
		return picked
	}
	s := screening{
		state: state,
		check: func(on any, i int) (any, error) { return l.Check(erase.To[S](on), entries[i].X) },
		try:   func(indexes []int) error { return try(pick(indexes)) },
	}
	kept := s.run(len(entries))
	if s.local != nil {
		return nil, nil, s.local
	}
	var rejected []Rejection
	for _, r := range s.refusals {
		rejected = append(rejected, Rejection{ID: entries[r.index].ID, Err: r.err})
	}
	return pick(kept), rejected, nil
}

// growthTrialsMax bounds the blocks tried in search of a full one that the ledger accepts.
const growthTrialsMax = 64

// screening is one call of Screen. It knows entries by their indexes, so that it is compiled only once.
type screening struct {
	state any
	check func(state any, index int) (any, error)
	try   func(indexes []int) error

	refusals []refusedAlone
	local    error // the first local failure, after which no refusal is a verdict
}

type refusedAlone struct {
	index int
	err   error
}

// run returns the entries of the block, out of count.
//
//go:noinline
func (s *screening) run(count int) []int {
	all := make([]int, count)
	for i := range all {
		all[i] = i
	}
	if s.trial(all) == nil || count == 0 {
		return all
	}
	rest := all
	takesEmpty := s.trial(nil) == nil
	if takesEmpty { // otherwise a refusal says nothing about a transaction
		rest = s.withoutRefused(all)
	}
	if kept, found := s.grow(rest); found {
		return kept
	}
	if takesEmpty && s.trial(nil) == nil { // again, since it must be the last trial that passes
		return nil
	}
	return all
}

func (s *screening) trial(indexes []int) error {
	if s.local != nil {
		return s.local
	}
	return s.note(s.try(indexes))
}

// after returns the state after an entry, if Check accepts it.
func (s *screening) after(state any, index int) (_ any, valid bool) {
	if s.local != nil {
		return nil, false
	}
	next, err := s.check(state, index)
	return next, s.note(err) == nil
}

// note records a local failure, and returns its argument.
func (s *screening) note(err error) error {
	if errors.Is(err, ledger.ErrLocal) {
		s.local = err
	}
	return err
}

// withoutRefused tries each entry alone in a block, and returns those that are not refused. One that depends
// on another cannot be tried, and passes.
func (s *screening) withoutRefused(indexes []int) (passed []int) {
	for _, i := range indexes {
		if _, valid := s.after(s.state, i); valid {
			if err := s.trial([]int{i}); err != nil {
				s.refusals = append(s.refusals, refusedAlone{i, fmt.Errorf("passes Check but fails in a block: %w", err)})
				continue
			}
		}
		passed = append(passed, i)
	}
	return passed
}

// grow returns the fullest block that it finds. It adds entries in runs that halve when the ledger refuses
// and double when it accepts. One that fails only after others is left for a later block: the cause may be a
// limit on the whole block.
func (s *screening) grow(rest []int) (kept []int, found bool) {
	state, run := s.state, len(rest)
	for trial := 0; trial < growthTrialsMax && len(rest) > 0; trial++ {
		run = min(run, len(rest))
		longer, reached := slices.Clip(kept), state
		for _, i := range rest[:run] {
			if next, valid := s.after(reached, i); valid {
				longer, reached = append(longer, i), next
			}
		}
		switch {
		case s.trial(longer) == nil:
			kept, state, found = longer, reached, true
			rest, run = rest[run:], 2*run
		case run > 1:
			run /= 2
		default:
			rest = rest[1:]
		}
	}
	return kept, found
}
