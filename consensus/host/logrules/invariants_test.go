package logrules_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host/logrules"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/tabletest"
)

type edit = func(*rule.Tx, *logrules.Log)

func holding(entries ...replog.Entry) edit {
	return func(tx *rule.Tx, l *logrules.Log) { l.Append(tx, entries...) }
}

// checkEdited gives each of up to three voters a log with one edit, and returns what a check says of them.
func checkEdited(t *testing.T, check func(*rule.Tx, []*logrules.Log) error, edits ...edit) (err error) {
	table := rule.Table[*logrules.Log]{Name: "log", New: func(s *rule.Space) *logrules.Log {
		return logrules.NewLog(s, replog.Setup{Voters: []rule.Peer{0, 1, 2}})
	}}
	var logs []*logrules.Log
	for self, edit := range edits {
		require.NoError(t, tabletest.Run(table, rule.Peer(self), func(m *tabletest.Member[*logrules.Log]) {
			m.Do(func(tx *rule.Tx, l *logrules.Log) {
				edit(tx, l)
				logs = append(logs, l)
				err = check(tx, logs)
			})
		}))
	}
	return err
}

func TestCheckLogsFindsEachBrokenLog(t *testing.T) {
	check := func(edits ...edit) error { return checkEdited(t, logrules.CheckLogs, edits...) }
	first, second, third := replog.Entry{Term: 1, ID: 1}, replog.Entry{Term: 2, ID: 2}, replog.Entry{Term: 3, ID: 3}
	require.NoError(t, check(holding(first, second), holding(first, third)))
	require.ErrorContains(t, check(holding(second, first)), "has entry {1 2} after {2 1}")
	require.ErrorContains(t, check(holding(first), holding(replog.Entry{Term: 1, ID: 9})), "share position {1 1}")
	require.ErrorContains(t, check(holding(first, third), holding(second, third)), "share position {3 2}")

	logged := replog.Config{Voters: []rule.Peer{0, 1}}
	counting := func(c replog.Config) edit {
		return func(tx *rule.Tx, l *logrules.Log) {
			l.Append(tx, replog.Entry{Term: 1, Config: &logged})
			l.Install(tx, replog.Install{Index: 1, Term: 1, Config: c})
		}
	}
	require.NoError(t, check(counting(logged)))
	require.ErrorContains(t, check(counting(replog.Config{Voters: []rule.Peer{0}})), "counts voters")
	require.ErrorContains(t, check(counting(replog.Config{Voters: logged.Voters, Outgoing: []rule.Peer{2}})), "counts voters")
}

func TestCheckLeaderFindsACommittedEntryThatCanBeLost(t *testing.T) {
	check := func(edits ...edit) error {
		return checkEdited(t, func(tx *rule.Tx, logs []*logrules.Log) error { return logrules.CheckLeader(tx, logs[0], logs) }, edits...)
	}
	committed := func(tx *rule.Tx, l *logrules.Log) {
		l.Append(tx, replog.Entry{Term: 1})
		l.Commit(tx, 1)
	}
	require.NoError(t, check(committed, committed, holding()))
	require.ErrorContains(t, check(holding(), committed, committed), "leader")
	require.ErrorContains(t, check(committed, holding(), holding()), "a quorum lacks")
}
