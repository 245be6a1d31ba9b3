package rule_test

import (
	"context"
	"math"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/store"
)

// scripted is a table that runs the functions that it receives.
func scripted[P any](state func(*rule.Space) P) rule.Table[P] {
	return rule.Table[P]{Name: "scripted", New: state, Rules: []rule.Rule[P]{
		rule.On("do", func(*rule.Tx, P, func(*rule.Tx, P)) bool { return true }, func(tx *rule.Tx, p P, f func(*rule.Tx, P)) { f(tx, p) }),
	}}
}

// recording appends the bodies of a module's messages to sent.
func recording(self rule.Peer, st store.Store, sent *[]any) rule.Wiring {
	return rule.Wiring{Self: self, Store: st, Out: func(_ context.Context, ms []rule.Message) error {
		for _, m := range ms {
			*sent = append(*sent, m.Body)
		}
		return nil
	}}
}

func TestPoolsOfOneTypeStayApart(t *testing.T) {
	type pools = [3]*rule.Pool[place, string]
	table := scripted(func(s *rule.Space) (ps pools) {
		for i, name := range []string{"a", "b", "c"} {
			ps[i] = rule.NewPool[place, string](s, name, rule.Limits[place]{Authors: 2})
		}
		return ps
	})
	for from := range 3 {
		var sent, repeated, evidence []any
		disk := store.NewMemory()
		settle(t, open(t, table, recording(1, disk, &sent)), func(tx *rule.Tx, ps pools) { ps[from].Say(tx, place{}, "x") })
		receiver := open(t, table, recording(0, nil, &evidence))
		settle(t, receiver, sent...)
		for i, p := range receiver.State {
			require.Equal(t, i == from, p.Has(&rule.Tx{}, 1, place{}, "x"), "said in pool %d, asked in pool %d", from, i)
		}

		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		require.ErrorIs(t, open(t, table, recording(1, disk.Reopen(), &repeated)).Run(ctx), context.Canceled)
		require.Equal(t, sent, repeated)

		second := rule.PoolFact[place, string]{Pool: "abc"[from : from+1], Fact: fact{Author: 1, Value: "y"}}
		settle(t, receiver, second)
		if from == 0 {
			require.Equal(t, []any{[2]fact{sent[0].(fact), second.Fact}}, evidence)
		} else {
			require.Equal(t, []any{[2]rule.PoolFact[place, string]{sent[0].(rule.PoolFact[place, string]), second}}, evidence)
		}
	}
}

// survives votes, restarts, raises the floor and restarts again. slot and value return fresh copies.
func survives[S, V comparable](slot func() S, value func() V) func(*testing.T) {
	type pool = *rule.Pool[S, V]
	table := scripted(func(s *rule.Space) pool {
		return rule.NewPool[S, V](s, "votes", rule.Limits[S]{Authors: 2, Below: func(_, _ S) bool { return true }})
	})
	vote := func(tx *rule.Tx, p pool) { p.Say(tx, slot(), value()) }
	return func(t *testing.T) {
		var sent []any
		disk := store.NewMemory()
		restart := func() *rule.Module[pool] {
			disk = disk.Reopen()
			return open(t, table, recording(0, disk, &sent))
		}
		settle(t, restart(), vote)
		m := restart()
		settle(t, m, vote, rule.Fact[S, V]{Author: 1, Slot: slot(), Value: value()})
		require.Len(t, sent, 1, "the vote is remembered")
		require.EqualValues(t, 2, m.State.Weight(&rule.Tx{}, slot(), value()))

		settle(t, m, func(tx *rule.Tx, p pool) { p.Floor(tx, slot()); tx.Send(rule.Host, "pruned") })
		settle(t, m, vote)
		m = restart()
		settle(t, m, vote)
		require.Equal(t, []any{"pruned"}, sent[1:], "no vote below the floor")
		require.Zero(t, m.State.WeightAny(&rule.Tx{}, slot()))
	}
}

func always[T any](x T) func() T { return func() T { return x } }

func TestPoolTypesSurviveRestart(t *testing.T) {
	type stamped struct {
		time.Time
		N int
	}
	pointer := func() *place { return &place{1, 2} }
	nested := func() [1]struct{ P *place } { return [1]struct{ P *place }{{pointer()}} }
	t.Run("plain", survives(always(1), always("x")))
	t.Run("empty slot", survives(always(struct{}{}), always("x")))
	t.Run("empty value", survives(always(0), always(struct{}{})))
	t.Run("both empty", survives(always([0]int{}), always(struct{}{})))
	t.Run("pointer", survives(pointer, pointer))
	t.Run("nested pointer", survives(nested, nested))
	t.Run("NaN", survives(math.NaN, math.NaN))
	t.Run("time", survives(always(time.Now()), always(stamped{time.Now(), 1})))
	t.Run("address", survives(netip.IPv6Loopback, netip.IPv4Unspecified))
	t.Run("hash", survives(always([32]byte{1}), always([32]byte{2})))
	t.Run("long slot", survives(always(strings.Repeat("s", 10*store.KeyBytesMax)), always("x")))
}

func TestFloorWakesGuards(t *testing.T) {
	table := journaling()
	table.Rules = append(table.Rules, rule.Upon("pruned", func(tx *rule.Tx, j *journal) bool {
		return tx.Given("forgotten", j.gone.Get(tx) == 2 && j.facts.WeightAny(tx, place{}) == 0)
	}, func(tx *rule.Tx, j *journal) { j.gone.Set(tx, 3) }))
	m := open(t, table, rule.Wiring{})
	settle(t, m, fact{Author: 1}, doing(func(tx *rule.Tx, j *journal) { j.gone.Set(tx, 2); j.facts.Floor(tx, place{H: 1}) }))
	settle(t, m, "another turn")
	require.Equal(t, 3, m.State.gone.Get(&rule.Tx{}))
}
