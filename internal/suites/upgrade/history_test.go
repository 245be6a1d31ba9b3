//go:build wide

package upgrade

import (
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
)

// The history gives the same pages, takes the release's cursors, and adds new items after the stored ones.
func TestSynodHistory(t *testing.T) {
	if !needRelease(t).history {
		t.Skip("this release has no history")
	}
	type stored struct {
		Pages  map[string][]api.HistoryItem // by route
		Latest string
	}
	w, want := writtenNetwork(t, "tendermint", func(w *network) stored {
		w.nodes = w.nodes[:1]
		n := w.nodes[0]
		w.init(released(synod), "--history")
		w.start(released(synod), n)
		w.transact(released(synod), n, "send --from alice --to bob --amount 7")
		w.transact(released(synod), n, "bond --from carol --to node0 --amount 5000000")
		w.transact(released(synod), n, "send --from bob --to carol --amount 8")
		all := getJSON[api.HistoryPage](n, "/history")
		s := stored{map[string][]api.HistoryItem{"/history": all.Items}, all.Latest}
		for _, query := range []string{"kind=transfer", "value=" + all.Items[0].From, "before=" + all.Items[0].Cursor} {
			items := getJSON[api.HistoryPage](n, "/history?"+query).Items
			require.NotEmpty(t, items, query)
			s.Pages["/history?"+query] = items
		}
		stop(syscall.SIGKILL, n)
		return s
	})
	w.nodes = w.nodes[:1]
	n := w.nodes[0]
	w.start(current(synod), n)
	tx := w.transact(current(synod), n, "send --from alice --to bob --amount 9")
	transfers := getJSON[api.HistoryPage](n, "/history?kind=transfer").Items
	require.True(t, slices.ContainsFunc(transfers, func(item api.HistoryItem) bool { return item.Tx == tx.Hash }))
	for route, items := range want.Pages {
		isLater := func(item api.HistoryItem) bool { return item.Height > items[0].Height }
		require.Equal(t, items, slices.DeleteFunc(getJSON[api.HistoryPage](n, route).Items, isLater), route)
	}
	require.Equal(t, want.Pages["/history"], getJSON[api.HistoryPage](n, "/history?before="+want.Latest).Items)
}
