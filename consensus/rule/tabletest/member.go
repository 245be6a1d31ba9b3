package tabletest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnode"
)

// member implements Member for every type of state.
type member struct {
	settle func(func(context.Context) error) // runs a step of the script, and waits for the rules
	table  rule.Table[any]
	self   rule.Peer
	node   *simnode.Node
	disk   *simdisk.Disk
	space  *rule.Space
	module *rule.Module[any] // nil unless the rules run
	sent   []rule.Message
	checks int
	err    error
}

// action is the message of Member.Do.
type action func(tx *rule.Tx, state any)

func run(table rule.Table[any], self rule.Peer, script func(untypedMember)) error {
	m := &member{self: self, disk: simdisk.New(simdisk.Config{})}
	m.table = rule.Table[any]{
		Name: cmp.Or(table.Name, "scripted"), Version: table.Version,
		New: func(s *rule.Space) any { m.space = s; return table.New(s) },
		Rules: append([]rule.Rule[any]{rule.On("script",
			func(*rule.Tx, any, action) bool { return true },
			func(tx *rule.Tx, state any, f action) { f(tx, state) })}, table.Rules...),
	}
	return sim.Run(0, func(ctx context.Context) error {
		m.node = simnode.New(ctx, "member", simnode.Clock{})
		m.settle = func(f func(context.Context) error) { m.fail(errors.Join(f(ctx), env.Sleep(ctx, time.Microsecond))) }
		m.start()
		script(m)
		return errors.Join(m.err, m.node.Crash(ctx), m.disk.PowerLoss(ctx))
	}).Err
}

func (m *member) fail(err error) { m.err = cmp.Or(m.err, err) }

func (m *member) start() {
	m.settle(func(ctx context.Context) error { return m.node.Start(ctx, m.runRules) })
}

func (m *member) runRules(ctx context.Context) error {
	st, err := m.disk.Open(ctx)
	if err == nil {
		m.module, err = rule.Open(ctx, m.table, rule.Wiring{Self: m.self, Store: st, Out: func(_ context.Context, ms []rule.Message) error {
			m.sent = append(m.sent, ms...)
			return nil
		}})
	}
	if err == nil {
		err = m.module.Run(ctx)
	}
	m.module = nil
	if ctx.Err() == nil {
		m.fail(err)
	}
	return nil
}

func (m *member) act(f func(context.Context) error) {
	m.sent = nil
	m.settle(f)
}

func (m *member) post(from rule.Peer, messages ...any) {
	m.settle(func(ctx context.Context) error {
		if m.module == nil {
			return errors.New("tabletest: the script goes on after the rules have ended")
		}
		return m.module.Post(ctx, from, messages...)
	})
}

func (m *member) receive(from rule.Peer, messages []any) {
	m.sent = nil
	m.post(from, messages...)
}

func (m *member) do(f func(*rule.Tx, any)) { m.post(rule.Host, action(f)) }

func (m *member) wait(d time.Duration) {
	m.act(func(ctx context.Context) error { return env.Sleep(ctx, d) })
}

func (m *member) setDisk(working bool) {
	if working {
		m.act(m.disk.Resume)
	} else {
		m.act(m.disk.Pause)
	}
}

func (m *member) restart() {
	m.act(func(ctx context.Context) error {
		return errors.Join(m.node.Crash(ctx), m.disk.PowerLoss(ctx), m.disk.Resume(ctx))
	})
	m.start()
}

func (m *member) sentTo(to rule.Peer) (bodies []any) {
	for _, msg := range m.sent {
		if msg.To == to || msg.To == rule.All && to != rule.Host && to != m.self {
			bodies = append(bodies, m.space.Qualified(msg).Body)
		}
	}
	return bodies
}

func (m *member) expect(got, want []any) {
	m.checks++
	if !slices.EqualFunc(got, want, reflect.DeepEqual) {
		m.fail(fmt.Errorf("expectation %d: got %s, want %s", m.checks, describe(got), describe(want)))
	}
}

func describe(messages []any) (texts []string) {
	for _, m := range messages {
		texts = append(texts, fmt.Sprintf("%T%+v", m, m))
	}
	return texts
}
