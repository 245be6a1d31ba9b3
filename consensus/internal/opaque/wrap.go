package opaque

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// WrapSpec is rule.WrapTable for a specification. A protocol of another state type stays as it is.
func WrapSpec[Q, P any](s host.Spec[P], wrap func(P) Q, part func(Q) P) host.Spec[Q] {
	out := host.Spec[Q]{
		Protocol: wrapProtocol(s.Protocol, wrap, part), Invariant: wrapProperty(s.Invariant, part), Lemmas: wrapProperty(s.Lemmas, part),
		SwitchInvariant: wrapProperty(s.SwitchInvariant, part),

		Delays: s.Delays, PollBytes: s.PollBytes, Rates: s.Rates, Listed: s.Listed,
	}
	for _, m := range s.Models {
		out.Models = append(out.Models, WrapModel(m, wrap, part))
	}
	if s.FaultyFacts != nil {
		out.FaultyFacts = func(e host.Epoch, m host.Model[Q]) []rule.FaultyFacts {
			return s.FaultyFacts(e, WrapModel(m, part, wrap))
		}
	}
	return out
}

// WrapModel is rule.WrapTable for one model of a specification.
func WrapModel[Q, P any](m host.Model[P], wrap func(P) Q, part func(Q) P) host.Model[Q] {
	return host.Model[Q]{
		Protocol: wrapProtocol(m.Protocol, wrap, part), Goal: wrapProperty(m.Goal, part), Bound: wrapProperty(m.Bound, part),
		Moves: rule.Embed(m.Moves, func(qs []Q) []P { return parts(qs, part) }),

		Name: m.Name, Members: m.Members, Weights: m.Weights, Faulty: m.Faulty, Rounds: m.Rounds, Heights: m.Heights, Crashes: m.Crashes,
		Steps: m.Steps, States: m.States, Long: m.Long, Omit: m.Omit, Joiners: m.Joiners,
		Turns: m.Turns, Once: m.Once, Unsynced: m.Unsynced, UntrackedTimers: m.UntrackedTimers, SlowHost: m.SlowHost,
		Commands: m.Commands, Reads: m.Reads, Changes: m.Changes, Transfers: m.Transfers, Compactions: m.Compactions,
	}
}

func wrapProtocol[Q, P any](p host.Protocol, wrap func(P) Q, part func(Q) P) host.Protocol {
	switch f := p.(type) {
	case host.Family[P]:
		return wrapFamily(f, wrap, part)
	case host.LogFamily[P]:
		return wrapLogFamily(f, wrap, part)
	}
	return p
}

func wrapFamily[Q, P any](f host.Family[P], wrap func(P) Q, part func(Q) P) host.Family[Q] {
	return host.Family[Q]{
		Table: wrapTables(f.Table, wrap, part), Recover: wrapHook(f.Recover, part),
		Name: f.Name, Traits: f.Traits, Facts: f.Facts, VerifyDecision: f.VerifyDecision,
		Direct: f.Direct, DirectBytesPerSecond: f.DirectBytesPerSecond,
	}
}

func wrapLogFamily[Q, P any](f host.LogFamily[P], wrap func(P) Q, part func(Q) P) host.LogFamily[Q] {
	return host.LogFamily[Q]{
		Table: wrapTables(f.Table, wrap, part), Recover: wrapHook(f.Recover, part),
		Name: f.Name, Messages: f.Messages, WriteBytes: f.WriteBytes, Changes: f.Changes, Numbers: f.Numbers, Fixed: f.Fixed,
	}
}

//go:noinline
func wrapTables[Q, P, Setup any](table func(Setup) rule.Table[P], wrap func(P) Q, part func(Q) P) func(Setup) rule.Table[Q] {
	if table == nil {
		return nil
	}
	return func(setup Setup) rule.Table[Q] { return rule.WrapTable(table(setup), wrap, part) }
}

//go:noinline
func wrapProperty[Q, P, R any](f func(*rule.Tx, []P) R, part func(Q) P) func(*rule.Tx, []Q) R {
	if f == nil {
		return nil
	}
	return func(tx *rule.Tx, qs []Q) R { return f(tx, parts(qs, part)) }
}

//go:noinline
func wrapHook[Q, P any](hook func(*rule.Tx, P, host.Recovery) error, part func(Q) P) func(*rule.Tx, Q, host.Recovery) error {
	if hook == nil {
		return nil
	}
	return func(tx *rule.Tx, q Q, r host.Recovery) error { return hook(tx, part(q), r) }
}

func parts[Q, P any](qs []Q, part func(Q) P) []P {
	ps := make([]P, len(qs))
	for i, q := range qs {
		ps[i] = part(q)
	}
	return ps
}
