package history

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
)

var all = api.HistoryFilter{}

func (s *site) addRandomBlock(r *rand.Rand) {
	var entries []Entry
	for i := range []int{0, 0, 1, 3, 150}[r.IntN(5)] {
		e := entry(fmt.Sprint(s.slot, "/", i), fmt.Sprint("v", r.IntN(4)), fmt.Sprint("k", r.IntN(3)), fmt.Sprint("v", r.IntN(4)), fmt.Sprint("v", r.IntN(40)))
		e.Parties = []string{fmt.Sprint("v", r.IntN(40))}
		entries = append(entries, e)
	}
	s.add(entries...)
}

func TestPagesAndStreamsAgreeWithAModel(t *testing.T) {
	filters := []api.HistoryFilter{all, {Kind: "k1"}, {Value: "v2"}, {Value: "v30"}, {Kind: "k0", Value: "v1"}, {Kind: "k2", Value: "v31"}, {Kind: "v1"}, {Value: "k1"}}
	for seed := range uint64(4) {
		r, s := rand.New(rand.NewPCG(seed, 0)), newSite(t).start()
		for range 12 {
			base := int(s.base.Load(t.Context()).BlockNo)
			between := base + r.IntN(len(s.headers)-base+1)
			switch r.IntN(5) {
			case 0:
				s.pruneTo(between)
			case 1:
				s.stop()
				s.rollBack(between)
				s.start()
			case 2: // the chain is replaced while the history is off
				s.stop()
				s.rollBack(between)
				for range r.IntN(8) {
					s.addRandomBlock(r)
				}
				s.start()
			}
			for range r.IntN(5) {
				s.addRandomBlock(r)
			}
			client := s.serve()
			for _, f := range filters {
				items := s.pages(f)
				require.Equal(t, s.model(f), namesOf(items), "seed %d, %+v", seed, f)
				if len(items) > 1 {
					from := r.IntN(len(items) - 1)
					streamed, err := s.streamed(client, f, items[from].Cursor, len(items)-from-1)
					require.NoError(t, err)
					require.Equal(t, items[from+1:], streamed, "seed %d, %+v", seed, f)
				}
			}
		}
		s.pruneTo(len(s.headers))
		s.awaitKeys(0)
	}
}

func TestOnlyFinalBlocksAreListed(t *testing.T) {
	s := newSite(t).start()
	s.add(entry("final", "alice", "k"))
	s.propose(func() []Entry { return []Entry{entry("on a fork", "alice", "k")} })
	require.Equal(t, []string{"final"}, namesOf(s.pages(all)))
	s.rollBack(1)
	s.add(entry("chosen", "alice", "k"))
	require.Equal(t, []string{"final", "chosen"}, namesOf(s.pages(all)))
}

func largeBlock(name string) (entries []Entry) {
	for i := range 3000 {
		entries = append(entries, entry(fmt.Sprint(name, i), "alice", name, fmt.Sprint(name, i), fmt.Sprint(i), strings.Repeat("x", 100)))
	}
	return entries
}

func TestCrashInsideABlockLeavesNothingOfIt(t *testing.T) {
	whole := newSite(t).start()
	whole.add(largeBlock("lost")...)
	whole.catchUp()
	batches := whole.store.batches.Load(t.Context())
	require.Greater(t, batches, 4, "the block is split")
	require.Less(t, whole.store.largestBatch.Load(), int64(2*batchBytes))

	for failing := 2; failing <= batches; failing++ {
		s := newSite(t)
		s.store.failFrom.Store(int64(failing))
		s.add(largeBlock("lost")...)
		s.start().await(func(v view, _, _ chain.Tip) bool { return strings.Contains(v.closed, "the disk is gone") })
		s.stop()
		s.store.failFrom.Store(0)
		s.rollBack(0)
		s.add(entry("kept", "bob", "k"))
		s.start()
		require.Empty(t, s.pages(api.HistoryFilter{Kind: "lost"}))
		require.Len(t, s.keys(), 5, "an item, three terms and their list")
	}
}

func TestLostEndOfTheChainDoesNotCostTheWholeIndex(t *testing.T) {
	s := newSite(t).start()
	var described atomic.Int64
	s.final.Store(t.Context(), s.propose(func() []Entry {
		described.Add(1)
		return []Entry{entry("old", "alice", "k")}
	}))
	s.add()
	s.add(entry("lost", "alice", "k"))
	s.catchUp()
	s.stop()
	s.rollBack(2)
	require.Equal(t, []string{"old"}, namesOf(s.start().pages(all)))
	require.EqualValues(t, 1, described.Load())
}

func TestStateSyncBeginsTheIndexAgain(t *testing.T) {
	s := newSite(t).start()
	s.add(entry("early", "alice", "k"))
	early := s.pages(all)[0]
	s.propose(nil) // the node never sees these two
	s.propose(nil)
	s.pruneTo(3)
	s.add(entry("late", "alice", "k"))
	require.Equal(t, []string{"late"}, namesOf(s.pages(all)))
	s.awaitKeys(5)

	client := s.serve()
	for _, after := range []string{early.Cursor, api.HistoryStart} {
		_, err := s.streamed(client, all, after, 1)
		requireStatus(t, http.StatusGone, "begins after block 3", err)
	}
	page, err := client.History(t.Context(), all, early.Cursor)
	require.NoError(t, err)
	require.Empty(t, page.Items)
	require.EqualValues(t, 3, page.Since)
}

func TestPruningDuringAReadHidesNoItem(t *testing.T) {
	s := newSite(t).start()
	s.add(entry("first", "alice", "k"))
	s.add(entry("second", "alice", "k"))
	s.catchUp()
	s.store.beforeGet.Store(new(func() {
		s.pruneTo(1)
		s.awaitKeys(5)
	}))
	_, err := s.streamed(s.serve(), all, api.HistoryStart, 1)
	requireStatus(t, http.StatusGone, "begins after block 1", err)
}

func TestPanicOfTheLedgerOnlyPausesTheHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t).start()
		var repaired atomic.Bool
		s.final.Store(t.Context(), s.propose(func() []Entry {
			if !repaired.Load() {
				panic("a planted bug")
			}
			return []Entry{entry("first", "alice", "k")}
		}))
		_, err := s.index.Page(t.Context(), all, "")
		require.ErrorContains(t, err, "the history has stopped after block 0")
		require.ErrorContains(t, err, "a planted bug")
		repaired.Store(true)
		require.Equal(t, []string{"first"}, namesOf(s.pages(all)))
	})
}

func TestEachValueOfAWideItemFindsIt(t *testing.T) {
	var values []string
	for i := range 3000 {
		values = append(values, fmt.Sprint(i))
	}
	s := newSite(t).start()
	s.add(entry("wide", "alice", "k", values...))
	require.Equal(t, values, s.pages(api.HistoryFilter{Value: "alice"})[0].Receipt.Events[0].Values)
	require.Len(t, s.pages(api.HistoryFilter{Value: "2999"}), 1)
}

func FuzzDecodeItem(f *testing.F) {
	f.Add(appendItem(nil, chain.Point{Slot: 7}, entry("name", "alice", "kind", "value", "\xff")))
	f.Fuzz(func(t *testing.T, raw []byte) {
		genesis := chain.Genesis{SlotLength: 1}
		item, err := decodeItem(&genesis, place{}, raw)
		if err != nil {
			return
		}
		encoded := appendItem(nil, chain.Point{}, Entry{Tx: item.Tx, Action: item.Action, From: item.From, Receipt: item.Receipt})
		again, err := decodeItem(&genesis, place{}, encoded)
		require.NoError(t, err)
		require.Equal(t, item.Receipt, again.Receipt)
	})
}
