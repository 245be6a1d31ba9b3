package stm

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestContentionNamesTheCallerOfEveryEntry(t *testing.T) {
	for name, run := range entries {
		record, v := RecordContention(1), NewVar(0)
		run(bg, func(tx *Tx) error {
			if v.Get(tx) == 0 {
				provoke(t, v)
			}
			v.Set(tx, 1)
			return nil
		})
		record.Stop()
		require.Len(t, record.Conflicts(), 1, name)
		require.Contains(t, record.Conflicts()[0].Transaction, " unwind_test.go:", name)
	}
}

func TestContentionListsTheMostLostRunsFirstAndThenByName(t *testing.T) {
	want := []Conflict{{"z", "z", 9}, {"a", "y", 2}, {"b", "a", 2}, {"b", "b", 2}, {"b", "c", 2}, {"a", "a", 1}}
	record := &Contention{every: 1, rows: map[Conflict]int64{}}
	for _, row := range want {
		record.rows[Conflict{Var: row.Var, Transaction: row.Transaction}] = row.Lost
	}
	require.Equal(t, want, record.Conflicts())
}
