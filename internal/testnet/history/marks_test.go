package history

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
)

func mark() Entry {
	return Entry{Action: "mark", Receipt: api.Result{Events: []api.ResultEvent{{Kind: truncatedKind}}}}
}

func TestEveryFilterShowsThatEventsAreLost(t *testing.T) {
	s := newSite(t).start()
	s.add(mark())
	s.add(mark(), entry("paid", "alice", "transfer", "bob"))
	s.add(entry("forged", "mallory", truncatedKind))
	s.add(mark())
	s.catchUp()
	client := s.serve()

	bob := api.HistoryFilter{Value: "bob"}
	require.Equal(t, []string{"mark", "mark", "paid", "mark"}, namesOf(s.pages(bob)))
	streamed, err := s.streamed(client, bob, api.HistoryStart, 4)
	require.NoError(t, err)
	require.Equal(t, s.pages(bob), streamed)

	for _, f := range []api.HistoryFilter{{Kind: "transfer"}, {Kind: "transfer", Value: "bob"}} {
		page, err := client.History(t.Context(), f, "")
		require.NoError(t, err)
		require.Equal(t, []string{"paid"}, namesOf(page.Items), "each item has the kind")
		require.Equal(t, []uint64{4, 2, 1}, page.Truncated)
		var heights []uint64
		for event, err := range client.HistoryEvents(t.Context(), f, api.HistoryStart) {
			require.NoError(t, err)
			if event.Truncated {
				require.Nil(t, event.Item)
				heights = append(heights, event.Height())
			}
			if event.Cursor == page.Latest {
				break
			}
		}
		require.Equal(t, []uint64{1, 2, 4}, heights)
	}
}

func TestMarksFillPagesLikeOtherItems(t *testing.T) {
	s := newSite(t).start()
	for range itemsMax {
		s.add(mark())
		s.add(mark(), entry("paid", "alice", "transfer", "bob"))
	}
	require.Equal(t, s.pages(all), s.pages(api.HistoryFilter{Value: "bob"}))
	require.Len(t, s.pages(api.HistoryFilter{Kind: "transfer", Value: "bob"}), itemsMax)
}
