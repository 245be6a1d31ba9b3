package rule_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/store"
)

type logEdit func(tx *rule.Tx, l *rule.Log[[]byte])

// editedLog opens a table of one log, and returns a function that edits it in one turn.
func editedLog(t *testing.T, st store.Store) func(logEdit) {
	m, err := rule.Open(t.Context(), rule.Table[*rule.Log[[]byte]]{
		Name: "edited",
		New:  func(s *rule.Space) *rule.Log[[]byte] { return rule.NewLog[[]byte](s, "log") },
		Rules: []rule.Rule[*rule.Log[[]byte]]{rule.On("edit",
			func(*rule.Tx, *rule.Log[[]byte], logEdit) bool { return true },
			func(tx *rule.Tx, l *rule.Log[[]byte], edit logEdit) { edit(tx, l) })},
	}, rule.Wiring{Store: st})
	require.NoError(t, err)
	return func(edit logEdit) {
		require.NoError(t, m.Post(t.Context(), rule.Host, edit))
		require.NoError(t, m.Turn(t.Context()))
	}
}

func storedRecords(t *testing.T, st store.Store) (count, largest int) {
	for e, err := range st.Scan(nil, nil) {
		require.NoError(t, err)
		count, largest = count+1, max(largest, len(e.Value))
	}
	return count, largest
}

func TestLargeCompactionSpansTurnsAndRestarts(t *testing.T) {
	const entries = 1<<15 + 100
	st := store.NewMemory()
	edit := editedLog(t, st)
	for range entries {
		edit(func(tx *rule.Tx, l *rule.Log[[]byte]) { l.Append(tx, nil) })
	}
	edit(func(tx *rule.Tx, l *rule.Log[[]byte]) { l.Compact(tx, entries+7); l.Append(tx, []byte("a")) })
	count, _ := storedRecords(t, st)
	require.Equal(t, 100+3, count, "with the identity, the base and the new entry")

	editedLog(t, st)(func(tx *rule.Tx, l *rule.Log[[]byte]) {
		require.Equal(t, [][]byte{[]byte("a")}, l.From(tx, entries+8, 9))
		l.Append(tx, nil)
	})
	count, _ = storedRecords(t, st)
	require.Equal(t, 4, count)
}

func TestTruncationDoesNotGrowRecords(t *testing.T) {
	st := store.NewMemory()
	edit, entry := editedLog(t, st), make([]byte, 1000)
	for i := range uint64(10) {
		edit(func(tx *rule.Tx, l *rule.Log[[]byte]) { l.Truncate(tx, i); l.Append(tx, entry, entry) })
	}
	_, largest := storedRecords(t, st)
	require.Less(t, largest, 3*len(entry))
}
