package gasper

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnode"
)

// chainOf returns the state transition of n members of weight 1, of which the first have these weights.
func chainOf(c Config, n int, weights ...consensus.Weight) beaconChain {
	members := make([]consensus.Member, n)
	for i := range members {
		members[i] = (consensus.Member{ID: assure.ID(i), Weight: 1})
		if i < len(weights) {
			members[i].Weight = weights[i]
		}
	}
	set, err := consensus.NewSet(members...)
	if err != nil {
		panic(err)
	}
	return newChain(newProtocol(c), host.Epoch{First: 1, Members: set})
}

func (c beaconChain) extend(parent *entry, slot uint64, payload byte, votes ...vote) *entry {
	b, state := c.child(parent, c.nextForm(parent), slot, votes)
	b.Body = chain.Hash{payload}
	return &entry{block: b, Root: b.root(), State: state, Status: imported}
}

// committee returns the attestations of a slot's committee for a head.
func (c beaconChain) committee(slot uint64, head *entry) (votes []vote) {
	a := c.attestationFor(head, slot/c.slots)
	for m := range rule.Peer(c.setup.Members.Len()) {
		if c.committeeSlot(c.setup, slot/c.slots, m) == slot {
			votes = append(votes, vote{Author: m, Slot: slot, Value: a})
		}
	}
	return votes
}

// attested returns a chain with a block in each slot up to last, which includes the slot before's votes.
func (c beaconChain) attested(last uint64) tree {
	blocks := tree{c.genesis()}
	for slot := range last {
		blocks = append(blocks, c.extend(blocks[slot], slot+1, 'a', c.committee(slot, blocks[slot])...))
	}
	return blocks
}

// member runs the rules of member 0 of 40, so a committee has ten members and the boost outweighs three.
type member struct {
	beaconChain
	do     func(func(context.Context) error)
	rules  rule.Table[*state]
	node   *simnode.Node
	disk   *simdisk.Disk
	module *rule.Module[*state]
	sent   []any

	refuses   bool // its host finds payloads invalid
	bodyBytes int  // the size that its host reports
}

type query func(*rule.Tx, *state)

// play runs a script, on a table without some rules.
func play(t *testing.T, script func(*member), without ...string) {
	t.Helper()
	playOn(t, chainOf(Config{}, 40), script, without...)
}

func playOn(t *testing.T, c beaconChain, script func(*member), without ...string) {
	t.Helper()
	require.NoError(t, sim.Run(0, func(ctx context.Context) error {
		m := &member{beaconChain: c, node: simnode.New(ctx, "member", simnode.Clock{}), disk: simdisk.New(simdisk.Config{})}
		m.do = func(f func(context.Context) error) {
			assert.NoError(t, errors.Join(f(ctx), env.Sleep(ctx, time.Microsecond)))
		}
		m.rules = m.table(m.setup)
		m.rules.Rules = append(slices.DeleteFunc(m.rules.Rules, func(r rule.Rule[*state]) bool { return slices.Contains(without, r.Name()) }),
			rule.On("query", func(*rule.Tx, *state, query) bool { return true }, func(tx *rule.Tx, s *state, q query) { q(tx, s) }))
		m.start()
		script(m)
		m.stop()
		return nil
	}).Err)
}

func (m *member) start() {
	m.do(func(ctx context.Context) error { return m.node.Start(ctx, m.run) })
	m.receive(host.Applied{Restored: true})
}

func (m *member) stop() {
	m.do(func(ctx context.Context) error { return errors.Join(m.node.Crash(ctx), m.disk.PowerLoss(ctx)) })
}

// restart also loses all that the host would replay.
func (m *member) restart() {
	m.stop()
	m.start()
	m.sent = nil
}

func (m *member) run(ctx context.Context) error {
	st, err := m.disk.Open(ctx)
	if err == nil {
		m.module, err = rule.Open(ctx, m.rules, rule.Wiring{Store: st, Out: m.out})
	}
	if err == nil {
		err = m.module.Run(ctx)
	}
	if ctx.Err() == nil {
		panic(err)
	}
	return nil
}

func (m *member) out(ctx context.Context, messages []rule.Message) (err error) {
	for _, msg := range messages {
		m.sent = append(m.sent, msg.Body)
		if v, ok := msg.Body.(host.Validate); ok {
			err = errors.Join(err, m.module.Post(ctx, rule.Host, host.Validated{Token: v.Token, Body: v.Body, Valid: !m.refuses, Bytes: m.bodyBytes}))
		}
	}
	return err
}

func (m *member) receive(message any) {
	m.do(func(ctx context.Context) error { return m.module.Post(ctx, 1, message) })
}

func (m *member) tick(slot uint64) { m.receive(host.Tick{Slot: slot, Length: time.Second}) }

func (m *member) passDeadline() {
	m.do(func(ctx context.Context) error { return env.Sleep(ctx, time.Second/3) })
}

func (m *member) blocks(blocks ...*entry) {
	for _, e := range blocks {
		m.receive(rule.Fact[uint64, block]{Author: proposer(m.setup, e.Slot), Slot: e.Slot, Value: e.block})
	}
}

func (m *member) votes(votes ...vote) {
	for _, v := range votes {
		m.receive(v)
	}
}

// others is committee without the member itself.
func (m *member) others(slot uint64, head *entry) []vote {
	return slices.DeleteFunc(m.committee(slot, head), func(v vote) bool { return v.Author == 0 })
}

// head returns the payload of the block that the member has last preferred.
func (m *member) head() string {
	all := sent[host.Prefer](m)
	return string(all[len(all)-1].Head[:1])
}

func sent[T any](m *member) (all []T) {
	for _, message := range m.sent {
		if x, ok := message.(T); ok {
			all = append(all, x)
		}
	}
	return all
}
