package host

import "github.com/synodkit/synod/consensus/rule"

// Every importer compiles the methods of a generic type again. Family and LogFamily therefore only
// convert themselves to these types, whose methods are compiled once.
type (
	anyFamily    Family[any]
	anyLogFamily LogFamily[any]
)

// erased does not return an anyFamily, whose methods would lead importers to the host's internals.
func (f Family[P]) erased() Family[any] {
	return Family[any]{f.Name, f.Traits, f.Facts, f.Direct, f.DirectBytesPerSecond, eraseTables(f.Table), f.VerifyDecision, eraseHook(f.Recover)}
}

func (f LogFamily[P]) erased() LogFamily[any] {
	return LogFamily[any]{f.Name, f.Messages, eraseTables(f.Table), f.WriteBytes, f.Changes, f.Numbers, f.Fixed, eraseHook(f.Recover)}
}

//go:noinline
func eraseHook[P any](hook func(*rule.Tx, P, Recovery) error) func(*rule.Tx, any, Recovery) error {
	if hook == nil {
		return nil
	}
	return func(tx *rule.Tx, state any, r Recovery) error { p, _ := state.(P); return hook(tx, p, r) }
}

// eraseTables returns nil if table is nil.
//
//go:noinline
func eraseTables[Setup, P any](table func(Setup) rule.Table[P]) func(Setup) rule.Table[any] {
	if table == nil {
		return nil
	}
	return func(setup Setup) rule.Table[any] {
		t := table(setup)
		return rule.Table[any]{
			Name: t.Name, Version: t.Version,
			New:   func(s *rule.Space) any { return t.New(s) },
			Rules: rule.Embed(t.Rules, func(state any) P { p, _ := state.(P); return p }),
		}
	}
}
