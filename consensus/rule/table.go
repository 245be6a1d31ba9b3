package rule

import (
	"fmt"
	"reflect"
)

// Table is a protocol: what one instance's state is, and its rules, in the order in which they are tried. P is usually
// a pointer to a struct of Vars. A Table is a value and may be shared.
type Table[P any] struct {
	Name    string           // of the protocol and, in a store, of the instance; letters, digits, - and /
	Version int              // of the meaning of what is stored; what its structure tells need not be counted
	New     func(s *Space) P // declares the state
	Rules   []Rule[P]
}

// Rule is "upon a guard do an action", made by Upon, For or On.
type Rule[P any] struct {
	_         [0]func(P)
	*ruleBody // nil in the zero Rule
}

// ruleBody is an immutable rule without the type of its state. It has no methods, which each Rule[P] would copy.
type ruleBody struct {
	ruleHead
	make func(state any) clause
}

func cloneRule(r *ruleBody) *ruleBody {
	if r == nil {
		return new(ruleBody)
	}
	return new(*r)
}

// ruleHead is what is known of a rule without an instance.
type ruleHead struct {
	name              string
	on                bool // of a message
	keep              bool
	msg               reflect.Type
	requires, ensures int // the numbers of its contracts
}

// clause is a rule as one runner uses it. It is bound to the state of one instance.
type clause struct {
	bind func(tx *Tx) int // evaluates the domain; nil: one binding
	when func(tx *Tx, i int) bool
	do   func(tx *Tx, i int)
	show func(i int) string
	// carry reports where the bindings of its last call are now; nil if they cannot be compared
	carry func(moved func(from, to int))
	// of a message
	hear func(tx *Tx, m any) bool
	take func(tx *Tx, m any)

	pre, post []contract
}

type contract struct {
	name string
	ok   func(before, after *Tx) bool
}

// Name is the rule's name, by convention the paper's.
func (r Rule[P]) Name() string { return nameOf(r.ruleBody) }

//go:noinline
func nameOf(r *ruleBody) string { return cloneRule(r).name }

// Takes reports whether r is an On rule for messages of type t, whatever its guard says.
func (r Rule[P]) Takes(t reflect.Type) bool { return takes(r.ruleBody, t) }

//go:noinline
func takes(r *ruleBody, t reflect.Type) bool { return r != nil && r.on && t.AssignableTo(r.msg) }

// Upon is a rule about state: whenever when holds, do is done. It must make when false, sooner or later.
//
//go:noinline
func Upon[P any](name string, when func(*Tx, P) bool, do func(*Tx, P)) Rule[P] {
	return Rule[P]{ruleBody: &ruleBody{ruleHead{name: name}, func(state any) clause {
		p, _ := state.(P)
		return clause{
			when: func(tx *Tx, _ int) bool { return when(tx, p) },
			do:   func(tx *Tx, _ int) { tx.inAction = true; do(tx, p); tx.inAction = false },
			show: func(int) string { return "" },
		}
	}}}
}

// For is Upon for each binding of a domain, which may depend on the state. The slice is read, not kept.
//
//go:noinline
func For[P, B any](name string, domain func(*Tx, P) []B, when func(*Tx, P, B) bool, do func(*Tx, P, B)) Rule[P] {
	return Rule[P]{ruleBody: &ruleBody{ruleHead{name: name}, func(state any) clause {
		p, _ := state.(P)
		var now, before []B
		c := clause{
			bind: func(tx *Tx) int { now = domain(tx, p); return len(now) },
			when: func(tx *Tx, i int) bool { return when(tx, p, now[i]) },
			do:   func(tx *Tx, i int) { tx.inAction = true; do(tx, p, now[i]); tx.inAction = false },
			show: func(i int) string { return fmt.Sprintf("%v", now[i]) },
		}
		if interchangeable(reflect.TypeFor[B]()) {
			c.carry = func(moved func(from, to int)) {
				matchBindings(before, now, moved)
				before = append(before[:0], now...)
			}
		}
		return c
	}}}
}

// On is a rule about a message of type M, which may be an interface. A message goes to the first rule of its type whose
// guard holds, in table order, and is dropped if none does.
//
//go:noinline
func On[P, M any](name string, when func(*Tx, P, M) bool, do func(*Tx, P, M)) Rule[P] {
	return Rule[P]{ruleBody: &ruleBody{ruleHead{name: name, on: true, msg: reflect.TypeFor[M]()}, func(state any) clause {
		p, _ := state.(P)
		return clause{
			hear: func(tx *Tx, m any) bool { return when(tx, p, m.(M)) },
			take: func(tx *Tx, m any) { tx.inAction = true; do(tx, p, m.(M)); tx.inAction = false },
		}
	}}}
}

// Keep makes an On rule pass the message on to the rules after it.
func (r Rule[P]) Keep() Rule[P] { return Rule[P]{ruleBody: keeping(r.ruleBody)} }

//go:noinline
func keeping(r *ruleBody) *ruleBody {
	r = cloneRule(r)
	r.keep = true
	return r
}

// Requires adds a precondition: in exploration, it must hold whenever the rule fires.
//
//go:noinline
func (r Rule[P]) Requires(name string, ok func(tx *Tx, p P) bool) Rule[P] {
	return Rule[P]{ruleBody: requiring(r.ruleBody, name, func(tx *Tx, state any) bool {
		p, _ := state.(P)
		return ok(tx, p)
	})}
}

//go:noinline
func requiring(r *ruleBody, name string, ok func(*Tx, any) bool) *ruleBody {
	r = cloneRule(r)
	plain := r.make
	r.requires++
	r.make = func(p any) clause {
		c := plain(p)
		c.pre = append(c.pre, contract{name, func(before, _ *Tx) bool { return ok(before, p) }})
		return c
	}
	return r
}

// Ensures adds a postcondition, on the states before and after the rule: in exploration, it must hold whenever the rule
// has fired.
//
//go:noinline
func (r Rule[P]) Ensures(name string, ok func(before, after *Tx, p P) bool) Rule[P] {
	return Rule[P]{ruleBody: ensuring(r.ruleBody, name, func(before, after *Tx, state any) bool {
		p, _ := state.(P)
		return ok(before, after, p)
	})}
}

//go:noinline
func ensuring(r *ruleBody, name string, ok func(_, _ *Tx, _ any) bool) *ruleBody {
	r = cloneRule(r)
	plain := r.make
	r.ensures++
	r.make = func(p any) clause {
		c := plain(p)
		c.post = append(c.post, contract{name, func(before, after *Tx) bool { return ok(before, after, p) }})
		return c
	}
	return r
}
