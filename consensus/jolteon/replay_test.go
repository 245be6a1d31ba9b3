package jolteon

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

func epochOf(t testing.TB, weights ...consensus.Weight) host.Epoch {
	var members []consensus.Member
	for i, w := range weights {
		members = append(members, consensus.Member{ID: consensus.ID(fmt.Sprintf("%04d", i)), Weight: w})
	}
	set, err := consensus.NewSet(members...)
	require.NoError(t, err)
	return host.Epoch{First: 1, Members: set, Window: 16, Pace: consensus.Pacemaker{First: time.Second, Step: time.Second}}
}

func always(leader rule.Peer) schedule { return func(host.Epoch, uint64) rule.Peer { return leader } }

// replay runs the production table on several members. The test delivers each message and expires
// each timer, and the host answers at once.
type replay struct {
	*protocol
	t        *testing.T
	epoch    host.Epoch
	turn     func(member rule.Peer, message any)
	sent     []sentFact
	answers  []any
	flushed  int
	decided  map[rule.Peer][]host.Decide
	idle     bool // the host has no work
	stalled  bool // the host does not answer
	sleepFor func(time.Duration)
}

type sentFact struct {
	rule.Message
	pool   string
	author rule.Peer
	round  uint64
}

// action is a message that runs inside a member's turn.
type action func(*rule.Tx, *state)

func runReplay(t *testing.T, p *protocol, members int, scenario func(*replay)) {
	r := &replay{protocol: p, t: t, decided: map[rule.Peer][]host.Decide{}}
	r.epoch = epochOf(t, slices.Repeat([]consensus.Weight{1}, members)...)
	report := sim.Run(1, func(ctx context.Context) error {
		var modules []*rule.Module[*state]
		for e := r.epoch; int(e.Self) < members; e.Self++ {
			table := p.table(e)
			table.Rules = append(table.Rules, rule.On("test",
				func(*rule.Tx, *state, action) bool { return true },
				func(tx *rule.Tx, s *state, do action) { do(tx, s) }))
			m, err := rule.Open(ctx, table, rule.Wiring{Self: e.Self, Out: r.out})
			require.NoError(t, err)
			modules = append(modules, m)
		}
		started := make([]bool, members)
		r.turn = func(member rule.Peer, message any) {
			if !started[member] {
				started[member] = true
				r.turn(member, host.Applied{Restored: true})
			}
			require.NoError(t, modules[member].Post(ctx, rule.Host, message))
			require.NoError(t, modules[member].Turn(ctx))
		}
		r.sleepFor = func(d time.Duration) { require.NoError(t, env.Sleep(ctx, d)) }
		scenario(r)
		return nil
	})
	require.NoError(t, report.Err)
}

func (r *replay) out(_ context.Context, messages []rule.Message) error {
	for _, m := range messages {
		switch b := m.Body.(type) {
		case host.Entered:
			if b.Idle && !r.idle {
				r.answers = append(r.answers, host.Work{View: b.View})
			}
		case host.Build:
			r.answers = append(r.answers, host.Built{Token: b.Token, Body: bodyOf(b.Token)})
		case host.Validate:
			r.answers = append(r.answers, host.Validated{Token: b.Token, Body: b.Body, Valid: true})
		case host.Decide:
			r.decided[m.From] = append(r.decided[m.From], b)
			r.answers = append(r.answers, host.Applied{Height: b.Height})
		case rule.Fact[uint64, block]:
			r.sent = append(r.sent, sentFact{m, "proposal", b.Author, b.Slot})
		case rule.PoolFact[uint64, block]:
			r.sent = append(r.sent, sentFact{m, b.Pool, b.Author, b.Slot})
		case rule.Fact[uint64, uint64]:
			r.sent = append(r.sent, sentFact{m, "timeout", b.Author, b.Slot})
		}
	}
	return nil
}

func bodyOf(round uint64) chain.Hash { return chain.HashOf(fmt.Append(nil, round)) }

func (r *replay) block(parent block, round uint64) block {
	return r.child(r.epoch, parent, round, bodyOf(round))
}

// post gives a member one message, and then the host's answers.
func (r *replay) post(member rule.Peer, message any) {
	for r.answers = []any{message}; len(r.answers) > 0; r.answers = r.answers[1:] {
		r.turn(member, r.answers[0])
		if r.stalled {
			return
		}
	}
}

func (r *replay) inspect(member rule.Peer, do action) { r.post(member, do) }

// poll lets members take a turn, which starts them or shows them the time.
func (r *replay) poll(members ...rule.Peer) {
	for _, m := range members {
		r.inspect(m, func(*rule.Tx, *state) {})
	}
}

// expire ends the members' timers, if they are running.
func (r *replay) expire(members ...rule.Peer) {
	for _, m := range members {
		r.inspect(m, func(tx *rule.Tx, s *state) {
			if s.timer.Armed(tx) {
				s.timer.Arm(tx, 0)
			}
		})
	}
}

// deliver passes on what one member has sent or attached for another, in one pool and round.
func (r *replay) deliver(from, to rule.Peer, pool string, round uint64) {
	r.t.Helper()
	found := false
	for _, f := range r.sent {
		if f.From == from && (f.To == to || f.To == rule.All) && f.pool == pool && f.round == round {
			found = true
			r.post(to, f.Body)
		}
	}
	require.True(r.t, found, "%v has sent %v no %s of round %d", from, to, pool, round)
}

// flush delivers messages to these members in order, until there are none or one is beyond last.
func (r *replay) flush(last uint64, members ...rule.Peer) {
	for ; r.flushed < len(r.sent) && r.sent[r.flushed].round <= last; r.flushed++ {
		for _, to := range members {
			if f := r.sent[r.flushed]; to != f.From && (f.To == to || f.To == rule.All) {
				r.post(to, f.Body)
			}
		}
	}
}

// run flushes, and expires the timers whenever nothing else happens. It returns how often it did.
func (r *replay) run(last uint64, members ...rule.Peer) (timeouts int) {
	r.poll(members...)
	for r.flush(last, members...); r.flushed == len(r.sent); r.flush(last, members...) {
		r.expire(members...)
		require.Greater(r.t, len(r.sent), r.flushed, "the members are stuck")
		timeouts++
	}
	return timeouts
}

// inject gives a member facts in the names of authors that the test plays.
func inject[V comparable](r *replay, to rule.Peer, pool string, round uint64, v V, authors ...rule.Peer) {
	for _, a := range authors {
		r.post(to, rule.PoolFact[uint64, V]{Pool: pool, Fact: rule.Fact[uint64, V]{Author: a, Slot: round, Value: v}})
	}
}

func (r *replay) hasSent(member rule.Peer, pool string, round uint64) bool {
	return slices.ContainsFunc(r.sent, func(f sentFact) bool { return f.author == member && f.pool == pool && f.round == round })
}

// position is the last round with a vote or timeout, the current round, the round of the highest QC
// and the committed height: r-vote, r-cur, qc-high and the length of finalChain.
type position struct{ voted, round, high, height uint64 }

func (r *replay) position(member rule.Peer) (p position) {
	r.inspect(member, func(tx *rule.Tx, s *state) {
		p = position{s.timedOut.Get(tx), s.round.Get(tx), s.high.Get(tx).Round, s.committed.Get(tx).Height}
		for _, round := range s.votes.Slots(tx) {
			if _, voted := s.votes.Own(tx, round); voted {
				p.voted = max(p.voted, round)
			}
		}
	})
	return p
}
