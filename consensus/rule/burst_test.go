package rule_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/store"
)

// The first message gives no work, however often it comes, and the last one releases it all.
func TestMessagesPayForFurtherTurns(t *testing.T) {
	const messages = 1000
	for firings, want := range map[int]error{2 * messages: nil, 100 * messages: rule.ErrBroken} {
		table := chase([][2]int{{0, 1}}, func(tx *rule.Tx, c *cells, i int) int { return c.v[i].Get(tx) })
		m := open(t, table, rule.Wiring{FiringsMax: 100})
		for range messages {
			settle(t, m, set{1, 0})
		}
		settle(t, m, set{1, firings})
		var err error
		for err == nil && !rule.Resting(m) {
			err = m.Turn(t.Context())
		}
		require.ErrorIs(t, err, want)
	}
}

func TestFloorForgetsMoreThanABatchHolds(t *testing.T) {
	long.SkipUnlessWide(t)
	type pool = *rule.Pool[string, bool]
	type floor string
	table := rule.Table[pool]{
		Name: "echoes",
		New: func(s *rule.Space) pool {
			below := func(slot, floor string) bool { return slot < floor }
			return rule.NewPool[string, bool](s, "echo", rule.Limits[string]{Authors: 1, SlotsMax: 1 << 20, Below: below})
		},
		Rules: []rule.Rule[pool]{
			rule.On("say", func(*rule.Tx, pool, string) bool { return true }, func(tx *rule.Tx, p pool, slot string) { p.Say(tx, slot, true) }),
			rule.On("floor", func(*rule.Tx, pool, floor) bool { return true }, func(tx *rule.Tx, p pool, f floor) { p.Floor(tx, string(f)) }),
		},
	}
	st := store.NewMemory()
	m := open(t, table, rule.Wiring{Store: st})
	padding := strings.Repeat("x", store.KeyBytesMax-64)
	for i := range store.BatchBytesMax / len(padding) {
		settle(t, m, fmt.Sprintf("%06d%s", i, padding))
	}
	settle(t, m, "kept", floor("kept"))
	records := 0
	for range st.Scan(nil, nil) {
		records++
	}
	require.Equal(t, 3, records, "the identity, the floor and one fact")
}
