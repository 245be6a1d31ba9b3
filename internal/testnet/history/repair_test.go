package history

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/store"
)

// addAsReleased adds a block, and indexes it as release v0.10.0 does: with a limit on an item's words, without
// the term of marks, and without knowing "@bob" for an address. The index must be stopped.
func (s *site) addAsReleased(entries ...Entry) {
	s.add(entries...)
	tip := s.final.Load(s.Context())
	x := &Index{cfg: Config{Store: s.store}}
	words, batch := blockWords{numbers: map[word][]byte{}}, new(store.Batch)
	for i, e := range entries {
		own := []word{{}, {valueRole, e.From}}
		for _, event := range e.Receipt.Events {
			own = append(own, word{kindRole, event.Kind})
			for _, value := range event.Values {
				own = append(own, word{valueRole, value})
			}
		}
		for _, w := range own[:min(len(own), 1+1024)] {
			words.add(w, uint32(i))
		}
		batch.Put(recordKey(tip.BlockNo, itemRecord, uint32(i)), appendItem(nil, tip.Point, e))
	}
	batch, err := x.putWords(s.Context(), batch, tip.BlockNo, words, 0)
	require.NoError(s, err)
	encoded, err := chain.Marshal(span{Tip: tip})
	require.NoError(s, err)
	batch.Put([]byte(spanKey), encoded)
	require.NoError(s, x.apply(s.Context(), batch))
}

// hiddenPayment names bob and the kind "transfer" only after a number of labels.
func hiddenPayment(labels int) Entry {
	e := entry(fmt.Sprint("behind ", labels), "alice", "labels")
	for i := range labels {
		e.Receipt.Events[0].Values = append(e.Receipt.Events[0].Values, fmt.Sprint(i))
	}
	e.Receipt.Events = append(e.Receipt.Events, api.NewEvent("transfer", []string{"bob"}))
	return e
}

// settle lets the index finish its work in the background. It needs virtual time.
func (s *site) settle() {
	require.NoError(s, env.Sleep(s.Context(), time.Minute))
	synctest.Wait()
}

func TestIndexOfTheReleaseGivesThePagesOfANewOne(t *testing.T) {
	plain := entry("plain", "alice", "transfer", "bob")
	blocks := [][]Entry{{hiddenPayment(1022), plain, hiddenPayment(1021)}, {mark()}, {}, {entry("respelled", "alice", "k", "@bob"), plain}}
	for range 2 * repairBlocks {
		blocks = append(blocks, []Entry{plain})
	}
	blocks = append(blocks, []Entry{hiddenPayment(5000)})
	filters := []api.HistoryFilter{all, {Value: "bob"}, {Kind: "transfer"}, {Kind: "transfer", Value: "4999"}, {Value: "nobody"}}

	// A crash may come at each batch of the repair.
	for crashAt, crashed := 1, true; crashed; crashAt++ {
		synctest.Test(t, func(t *testing.T) {
			fresh, old := newSite(t).start(), newSite(t)
			for i, entries := range blocks {
				fresh.add(entries...)
				old.addAsReleased(entries...)
				if i == 0 && crashAt%2 == 0 { // the operator tries the new release, and goes back
					old.start()
					old.settle()
					old.stop()
				}
			}
			for hash := range old.entries {
				old.entries[hash] = nil // so the index cannot be built again
			}
			old.store.failFrom.Store(int64(old.store.batches.Load(t.Context()) + crashAt))
			old.start()
			old.settle()
			crashed = old.index.view.Load(t.Context()).closed != ""
			old.store.failFrom.Store(0)
			old.start()
			old.settle()
			for _, f := range filters {
				require.Equal(t, fresh.pages(f), old.pages(f), "crash at %d, %+v", crashAt, f)
			}

			old.store.reads.Store(0)
			old.start()
			old.settle()
			require.Less(t, old.store.reads.Load(), int64(10), "the repair runs once")
			old.pruneTo(len(blocks))
			old.settle()
			require.Empty(t, old.keys())
		})
	}
}

func TestIndexServesAndGrowsDuringItsRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.addAsReleased(entry("old", "alice", "k", "@slow"))
		held := make(chan struct{})
		s.canonical = func(value string) (string, error) {
			if value == "@slow" {
				<-held
			}
			return canonical(value)
		}
		s.start().add(entry("new", "alice", "k"))
		synctest.Wait()
		during := namesOf(s.pages(api.HistoryFilter{Value: "alice"}))
		close(held)
		s.settle()
		require.Equal(t, []string{"old", "new"}, during)
		require.Equal(t, []string{"old"}, namesOf(s.pages(api.HistoryFilter{Value: "slow"})))
	})
}

func TestSpellingThatTheReleaseFoundIsFoundBeforeItsRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		for range lookupsMax { // so that a stream skips blocks by the index
			s.addAsReleased()
		}
		s.addAsReleased(entry("spelled", "alice", "k", "@bob"), entry("other kind", "alice", "other", "@bob"))
		s.addAsReleased(entry("plain", "alice", "k", "bob"))
		s.addAsReleased(entry("both", "alice", "k", "bob", "@bob"), entry("beside", "alice", "k", "@bob"))
		s.addAsReleased(entry("holds the repair", "alice", "k", "@slow"))
		held := make(chan struct{})
		release := sync.OnceFunc(func() { close(held) })
		defer release()
		s.canonical = func(value string) (string, error) {
			if value == "@slow" {
				<-held
			}
			return canonical(value)
		}
		s.start().add(entry("new", "alice", "k", "@bob"))
		check := func() {
			for kind, want := range map[string][]string{
				"":  {"spelled", "other kind", "plain", "both", "beside", "new"},
				"k": {"spelled", "plain", "both", "beside", "new"},
			} {
				f := api.HistoryFilter{Kind: kind, Value: "@bob"}
				require.Equal(t, want, namesOf(s.pages(f)), "pages of %+v", f)
				filter, err := s.index.selectionOf(f)
				require.NoError(t, err)
				read, err := s.index.stepAfter(t.Context(), s.index.view.Load(t.Context()), filter, s.index.genesis)
				require.NoError(t, err)
				require.Equal(t, want, namesOf(read.items), "stream of %+v", f)
			}
		}
		check()
		release()
		s.settle()
		check()
	})
}
