package tabletest_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/tabletest"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

type voter struct{ prevotes, votes *rule.Pool[int, string] }

func always(*rule.Tx, voter, string) bool { return true }

// table prevotes for every proposal, which is a bug if there are two.
func table() rule.Table[voter] {
	return rule.Table[voter]{
		New: func(s *rule.Space) voter {
			limits := rule.Limits[int]{Authors: 3}
			return voter{rule.NewPool[int, string](s, "prevote", limits), rule.NewPool[int, string](s, "vote", limits)}
		},
		Rules: []rule.Rule[voter]{rule.On("proposal", always, func(tx *rule.Tx, v voter, value string) { v.prevotes.Say(tx, 1, value) })},
	}
}

// A vote waits for the disk, and is repeated after a restart.
func Example() {
	fmt.Println(tabletest.Run(table(), 2, func(m *tabletest.Member[voter]) {
		m.PauseDisk()
		m.Receive(0, "x")
		m.Expect(rule.All)
		m.ResumeDisk()
		m.Expect(rule.All, tabletest.Fact("prevote", 2, 1, "x"))
		m.Restart()
		m.Expect(0, tabletest.Fact("prevote", 2, 1, "x"))
	}))
	// Output: <nil>
}

func TestAFactOfAnotherPoolIsUnexpected(t *testing.T) {
	script := func(m *tabletest.Member[voter]) {
		m.Receive(1, "x")
		m.Expect(rule.Host)
		m.Expect(1, tabletest.Fact("vote", 0, 1, "x"))
	}
	original := table()
	voting := tabletest.Replace(original, rule.On("proposal", always, func(tx *rule.Tx, v voter, value string) { v.votes.Say(tx, 1, value) }))
	require.NoError(t, tabletest.Run(voting, 0, script))
	require.ErrorContains(t, tabletest.Run(original, 0, script), "expectation 2: got [rule.PoolFact[int,string]{Pool:prevote")
	require.PanicsWithValue(t, `tabletest: the table has no rule "other"`, func() { tabletest.Replace(original, rule.On("other", always, nil)) })
}

func TestABrokenPromiseFailsTheScript(t *testing.T) {
	require.ErrorIs(t, tabletest.Run(table(), 0, func(m *tabletest.Member[voter]) {
		m.Receive(1, "x", "y")
		m.Receive(1, "z")
	}), rule.ErrBroken)
}
