package rule

import (
	"fmt"
	"slices"
)

// Embed returns the rules for a larger state Q, of which part selects theirs. It composes tables.
// part is called when an instance is made, so embedding costs nothing while the rules run.
//
//go:noinline
func Embed[Q, P any](rules []Rule[P], part func(Q) P) []Rule[Q] {
	out := make([]Rule[Q], len(rules))
	for i, r := range rules {
		out[i] = Rule[Q]{ruleBody: embedded(r.ruleBody, func(state any) any {
			q, _ := state.(Q)
			return part(q)
		})}
	}
	return out
}

//go:noinline
func embedded(r *ruleBody, part func(any) any) *ruleBody {
	out := cloneRule(r)
	out.make = func(state any) clause { return r.make(part(state)) }
	return out
}

// WrapTable returns t with the state type Q. wrap makes a Q of a new state, and part returns that state.
//
//go:noinline
func WrapTable[Q, P any](t Table[P], wrap func(P) Q, part func(Q) P) Table[Q] {
	return Table[Q]{t.Name, t.Version, func(s *Space) Q { return wrap(t.New(s)) }, Embed(t.Rules, part)}
}

// WrapWorld is [WrapTable] for a whole model.
func WrapWorld[Q, P any](w World[P], wrap func(P) Q, part func(Q) P) World[Q] {
	parts := func(qs []Q) []P { return convertAll(qs, part) }
	out := World[Q]{
		Table: WrapTable(w.Table, wrap, part), Moves: Embed(w.Moves, parts),
		Invariant: onPart(w.Invariant, parts), Lemmas: onPart(w.Lemmas, parts), Goal: onPart(w.Goal, parts), Bound: onPart(w.Bound, parts),

		Peers: w.Peers, Faulty: w.Faulty, FaultyFacts: w.FaultyFacts, Crashes: w.Crashes, Forget: w.Forget,
		Turns: w.Turns, Once: w.Once, Unsynced: w.Unsynced, Unbatched: w.Unbatched, PromptHost: w.PromptHost,
		SeparateViews: w.SeparateViews, UntrackedTimers: w.UntrackedTimers,
		MessagesMax: w.MessagesMax, StatesMax: w.StatesMax, Progress: w.Progress, room: w.room, expirySteps: w.expirySteps,
	}
	if w.Host != nil {
		out.Host = func(tx *Tx, q Q, m Message) { w.Host(tx, part(q), m) }
	}
	if w.Start != nil {
		out.Start = func(tx *Tx, q Q) { w.Start(tx, part(q)) }
	}
	return out
}

func convertAll[Q, P any](qs []Q, part func(Q) P) []P {
	ps := make([]P, len(qs))
	for i, q := range qs {
		ps[i] = part(q)
	}
	return ps
}

// onPart returns nil if f is nil.
//
//go:noinline
func onPart[Q, P, R any](f func(*Tx, P) R, part func(Q) P) func(*Tx, Q) R {
	if f == nil {
		return nil
	}
	return func(tx *Tx, q Q) R { return f(tx, part(q)) }
}

// Select merges variants of the same rules, such as those that were made for different members: an
// instance runs the variant whose index which returns. It fails unless all variants list rules of the
// same names and kinds in the same order.
func Select[P any](variants [][]Rule[P], which func(P) int) ([]Rule[P], error) {
	if len(variants) == 0 {
		return nil, nil
	}
	out := slices.Clone(variants[0])
	for i, v := range variants {
		if !slices.EqualFunc(out, v, func(a, b Rule[P]) bool { return cloneRule(a.ruleBody).ruleHead == cloneRule(b.ruleBody).ruleHead }) {
			return nil, fmt.Errorf("rule: variant %d has other rules than variant 0", i)
		}
	}
	for i := range out {
		out[i].ruleBody = cloneRule(out[i].ruleBody)
		out[i].make = func(p any) clause { return variants[which(unbox[P](p))][i].make(p) }
	}
	return out, nil
}
