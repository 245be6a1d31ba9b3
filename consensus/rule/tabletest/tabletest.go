package tabletest

import (
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus/rule"
)

// Member is a running instance. Expectations are about what it has sent since the script last acted.
// Messages are untyped, as they are in rule.Tx.Send.
type Member[P any] struct{ untyped untypedMember }

// untypedMember hides the generic fields of a member from importers.
type untypedMember interface {
	receive(from rule.Peer, messages []any)
	wait(d time.Duration)
	setDisk(working bool)
	restart()
	do(f func(tx *rule.Tx, state any))
	sentTo(to rule.Peer) []any
	expect(got, want []any)
}

func unbox[P any](state any) P {
	p, _ := state.(P)
	return p
}

// Run starts the table as self, with an empty disk, and plays a script.
func Run[P any](table rule.Table[P], self rule.Peer, script func(*Member[P])) error {
	return run(rule.WrapTable(table, func(p P) any { return p }, unbox[P]), self, func(m untypedMember) { script(&Member[P]{m}) })
}

// Receive gives the member messages, for one turn.
func (m *Member[P]) Receive(from rule.Peer, messages ...any) { m.untyped.receive(from, messages) }

// Wait lets time pass.
func (m *Member[P]) Wait(d time.Duration) { m.untyped.wait(d) }

// PauseDisk holds up all writes.
func (m *Member[P]) PauseDisk() { m.untyped.setDisk(false) }

// ResumeDisk ends PauseDisk.
func (m *Member[P]) ResumeDisk() { m.untyped.setDisk(true) }

// Restart cuts the power, and starts the member again with a working disk.
func (m *Member[P]) Restart() { m.untyped.restart() }

// Do runs f as the action of a rule, to read or set the state. It keeps what has been sent so far.
func (m *Member[P]) Do(f func(*rule.Tx, P)) {
	m.untyped.do(func(tx *rule.Tx, state any) { f(tx, unbox[P](state)) })
}

// Sent returns the messages to a peer, to rule.All or to rule.Host. A peer also gets those to All.
func (m *Member[P]) Sent(to rule.Peer) []any { return m.untyped.sentTo(to) }

// Expect requires Sent to be exactly these messages, by their types and all their fields. A pool's
// fact is written as a [Fact].
func (m *Member[P]) Expect(to rule.Peer, want ...any) { m.untyped.expect(m.Sent(to), want) }

// Fact returns the message by which a pool receives what an author has said.
func Fact[S, V comparable](pool string, author rule.Peer, slot S, v V) rule.PoolFact[S, V] {
	return rule.PoolFact[S, V]{Pool: pool, Fact: rule.Fact[S, V]{Author: author, Slot: slot, Value: v}}
}

// Replace returns a copy of the table in which each rule takes the place of the one of its name.
// It panics if there is none.
func Replace[P any](table rule.Table[P], rules ...rule.Rule[P]) rule.Table[P] {
	table.Rules = slices.Clone(table.Rules)
	for _, r := range rules {
		i := slices.IndexFunc(table.Rules, func(old rule.Rule[P]) bool { return old.Name() == r.Name() })
		if i < 0 {
			panic(fmt.Sprintf("tabletest: the table has no rule %q", r.Name()))
		}
		table.Rules[i] = r
	}
	return table
}
