package rule_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
)

type (
	votes  = rule.Pool[int, int]
	ballot = rule.Fact[int, int]
)

// voting is a table with one pool, which also runs the functions that are posted to it.
func voting(authors int, rules ...rule.Rule[*votes]) rule.Table[*votes] {
	return rule.Table[*votes]{Name: "voting", New: func(s *rule.Space) *votes {
		return rule.NewPool[int, int](s, "votes", rule.Limits[int]{Authors: authors, Below: func(a, b int) bool { return a < b }})
	}, Rules: append(rules, rule.On("run", func(*rule.Tx, *votes, func(*rule.Tx, *votes)) bool { return true },
		func(tx *rule.Tx, p *votes, f func(*rule.Tx, *votes)) { f(tx, p) }))}
}

func TestGuardEvaluationsPerVote(t *testing.T) {
	for _, n := range []int{4, 100, 1000} {
		authors := rand.New(rand.NewPCG(1, 1)).Perm(n)
		all := func(*rule.Tx, *votes) []int { return authors }
		ownSlot := func(a int) ballot { return ballot{Author: rule.Peer(a), Slot: a} }
		oneSlot := func(a int) ballot { return ballot{Author: rule.Peer(a)} }
		inSlot := func(tx *rule.Tx, p *votes, s int) bool { return p.Weight(tx, s, 0) > 0 }
		for name, c := range map[string]struct {
			domain func(*rule.Tx, *votes) []int
			query  func(*rule.Tx, *votes, int) bool
			vote   func(int) ballot
		}{
			"one quorum":    {func(*rule.Tx, *votes) []int { return []int{0} }, inSlot, oneSlot},
			"per author":    {all, func(tx *rule.Tx, p *votes, a int) bool { return p.Has(tx, rule.Peer(a), 0, 0) }, oneSlot},
			"per slot":      {all, inSlot, ownSlot},
			"growing slots": {func(tx *rule.Tx, p *votes) []int { return p.Slots(tx) }, inSlot, ownSlot},
			"growing values": {func(tx *rule.Tx, p *votes) []int { return p.Values(tx, 0) },
				func(tx *rule.Tx, p *votes, v int) bool { return p.Weight(tx, 0, v) > 0 },
				func(a int) ballot { return ballot{Author: rule.Peer(a), Value: a} }},
		} {
			evaluations, sawVote := 0, 0
			count := func(found bool) bool {
				if evaluations++; found {
					sawVote++
				}
				return false
			}
			m := open(t, voting(n, rule.For("count", c.domain,
				func(tx *rule.Tx, p *votes, b int) bool { return tx.Given("never", count(c.query(tx, p, b))) },
				func(*rule.Tx, *votes, int) {})), rule.Wiring{Self: rule.Peer(n)})
			settle(t, m, "start")
			evaluations = 0
			for _, a := range authors {
				settle(t, m, c.vote(a))
			}
			require.Equal(t, [2]int{n, n}, [2]int{evaluations, sawVote}, "%s, %d validators", name, n)
		}
	}
}

// After every turn, the last evaluation of each guard has seen what its query returns now.
func TestNoChangeOfAPoolIsMissed(t *testing.T) {
	queries := []func(*rule.Tx, *votes, int) any{
		func(tx *rule.Tx, p *votes, s int) any { return p.Has(tx, 1, s, 0) },
		func(tx *rule.Tx, p *votes, s int) any { _, ok := p.Own(tx, s); return ok },
		func(tx *rule.Tx, p *votes, s int) any { return p.Weight(tx, s, 1) },
		func(tx *rule.Tx, p *votes, s int) any { return p.WeightAny(tx, s, s-1, s) },
		func(tx *rule.Tx, p *votes, s int) any { return p.WeightWhere(tx, s, func(v int) bool { return v > 0 }) },
		func(tx *rule.Tx, p *votes, s int) any { return p.Facts(tx, s, len(p.Values(tx, s+1))) },
		func(tx *rule.Tx, p *votes, s int) any { return p.Quorums(tx, s, 2) },
		func(tx *rule.Tx, p *votes, s int) any { return p.By(tx, 2, s) },
		func(tx *rule.Tx, p *votes, _ int) any { return p.Slots(tx) },
	}
	domain := func(tx *rule.Tx, p *votes) []int { return slices.Concat(p.Values(tx, 5), p.Slots(tx)) }
	for seed := range uint64(30) {
		r, seen := rand.New(rand.NewPCG(seed, 0)), map[[2]int]any{}
		note := func(query, s int, answer any) bool { seen[[2]int{query, s}] = answer; return false }
		var rules []rule.Rule[*votes]
		for i, q := range queries {
			rules = append(rules, rule.For(fmt.Sprint(i), domain,
				func(tx *rule.Tx, p *votes, s int) bool { return tx.Given("never", note(i, s, q(tx, p, s))) },
				func(*rule.Tx, *votes, int) {}))
		}
		m := open(t, voting(4, rules...), rule.Wiring{})
		vote := func() ballot { return ballot{Author: rule.Peer(r.IntN(4)), Slot: r.IntN(8), Value: r.IntN(3)} }
		for step := range 30 {
			s := r.IntN(8)
			if step%8 == 7 {
				settle(t, m, func(tx *rule.Tx, p *votes) { p.Floor(tx, s/2) })
			} else if step%4 == 1 {
				settle(t, m, func(tx *rule.Tx, p *votes) { p.Say(tx, s, 1) })
			}
			settle(t, m, vote(), vote())
			for i, q := range queries {
				for _, s := range domain(&rule.Tx{}, m.State) {
					require.Equal(t, q(&rule.Tx{}, m.State, s), seen[[2]int{i, s}], "seed %d, query %d", seed, i)
				}
			}
		}
	}
}
