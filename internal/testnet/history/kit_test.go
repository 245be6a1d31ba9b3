package history

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// site is a chain that a test writes by hand, with an index on it.
type site struct {
	testing.TB
	genesis     chain.Genesis
	store       *watchedStore
	base, final stm.Var[chain.Tip]
	index       *Index
	stop        func()
	canonical   func(string) (string, error)

	mu      sync.Mutex
	headers []*chain.Header // block 1 first
	entries map[chain.Hash]func() []Entry
	slot    chain.Slot // rises across rollbacks, as time does
}

func newSite(t testing.TB) *site { return newSiteOn(t, store.NewMemory()) }

func newSiteOn(t testing.TB, st store.Store) *site {
	s := &site{
		TB: t, genesis: chain.Genesis{Start: time.Unix(1e9, 0), SlotLength: time.Second},
		store: &watchedStore{Store: st}, entries: map[chain.Hash]func() []Entry{}, stop: func() {}, canonical: canonical,
	}
	s.base.Store(t.Context(), s.genesis.Tip())
	s.final.Store(t.Context(), s.genesis.Tip())
	t.Cleanup(func() { s.stop() })
	return s
}

func (s *site) Base(tx *stm.Tx) chain.Tip { return s.base.Get(tx) }

func (s *site) At(ctx context.Context, number chain.BlockNo) (*chain.Header, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if number == 0 || number < s.base.Load(ctx).BlockNo || int(number) > len(s.headers) {
		return nil, chainsel.ErrNotFound
	}
	return s.headers[number-1], nil
}

func (s *site) Block(_ context.Context, at chain.Point) (chain.Block, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i, found := slices.BinarySearchFunc(s.headers, at.Slot, func(h *chain.Header, slot chain.Slot) int { return int(h.Slot()) - int(slot) })
	if !found {
		return chain.Block{}, chainsel.ErrNotFound
	}
	return chain.Block{Header: s.headers[i]}, nil
}

func (s *site) entriesOf(h *chain.Header) []Entry {
	s.mu.Lock()
	entries := s.entries[h.Hash()]
	s.mu.Unlock()
	return entries()
}

func (s *site) tipAt(height int) chain.Tip {
	if height == 0 {
		return s.genesis.Tip()
	}
	return s.headers[height-1].Tip()
}

// propose adds a block that is not final yet.
func (s *site) propose(entries func() []Entry) chain.Tip {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.slot++
	parent := s.tipAt(len(s.headers))
	h := chain.NewHeader(chain.Fields{Slot: s.slot, BlockNo: parent.BlockNo + 1, Prev: parent.Point.Hash}, nil)
	s.headers = append(s.headers, h)
	s.entries[h.Hash()] = entries
	return h.Tip()
}

// add adds a final block.
func (s *site) add(entries ...Entry) {
	s.final.Store(s.Context(), s.propose(func() []Entry { return entries }))
}

func (s *site) pruneTo(height int) { s.base.Store(s.Context(), s.tipAt(height)) }

// rollBack is for a stopped index, or for blocks that are not final.
func (s *site) rollBack(height int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.headers = s.headers[:height]
	if int(s.final.Load(s.Context()).BlockNo) > height {
		s.final.Store(s.Context(), s.tipAt(height))
	}
}

// canonical takes "@alice" for another form of the address "alice".
func canonical(value string) (string, error) {
	if value == "@" {
		return "", errors.New("not an address")
	}
	return strings.TrimPrefix(value, "@"), nil
}

func (s *site) start() *site {
	s.stop()
	s.index = New(Config{
		Store: s.store, Genesis: s.genesis, Chain: s, Finalized: s.final.Get, Logger: slog.New(slog.DiscardHandler),
		Entries: func(b chain.Block) ([]Entry, error) { return s.entriesOf(b.Header), nil }, Canonical: s.canonical,
	})
	ctx, cancel := context.WithCancel(s.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = s.index.Run(ctx) })
	s.stop = func() {
		cancel()
		running.Wait()
	}
	return s
}

func (s *site) await(holds func(v view, base, final chain.Tip) bool) {
	require.NoError(s, stm.Await(s.Context(), func(tx *stm.Tx) bool { return holds(s.index.view.Get(tx), s.base.Get(tx), s.final.Get(tx)) }))
}

func (s *site) catchUp() {
	s.await(func(v view, base, final chain.Tip) bool {
		return v.closed == "" && v.Tip == final && v.Since == base.BlockNo
	})
}

// pages returns all items that pass a filter, oldest first.
func (s *site) pages(f api.HistoryFilter) (items []api.HistoryItem) {
	s.catchUp()
	for before := ""; ; {
		page, err := s.index.Page(s.Context(), f, before)
		require.NoError(s, err)
		require.LessOrEqual(s, len(page.Items), itemsMax)
		items = append(items, page.Items...)
		if before = page.Next; before == "" {
			slices.Reverse(items)
			return items
		}
	}
}

// model returns the names of the entries that a filter must find.
func (s *site) model(f api.HistoryFilter) (names []string) {
	for _, h := range s.headers[s.base.Load(s.Context()).BlockNo:s.final.Load(s.Context()).BlockNo] {
		for _, e := range s.entriesOf(h) {
			kinds, values := []string{""}, append([]string{"", e.From}, e.Parties...)
			for _, event := range e.Receipt.Events {
				kinds, values = append(kinds, event.Kind), append(values, event.Values...)
			}
			if slices.Contains(kinds, f.Kind) && slices.Contains(values, f.Value) {
				names = append(names, e.Action)
			}
		}
	}
	return names
}

func namesOf(items []api.HistoryItem) (names []string) {
	for _, item := range items {
		names = append(names, item.Action)
	}
	return names
}

// entry has its name as its action.
func entry(name, from, kind string, values ...string) Entry {
	return Entry{Tx: chain.HashOf([]byte(name)), Action: name, From: from, Receipt: api.Result{Events: []api.ResultEvent{api.NewEvent(kind, values)}}}
}

// serve returns a client of the current index.
func (s *site) serve() *api.Client {
	route := Route(s.index)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Accept") == "text/event-stream" {
			route.Stream(w, r)
		} else {
			route.Handler(w, r)
		}
	}))
	s.Cleanup(server.Close)
	client, err := api.NewClient(server.URL)
	require.NoError(s, err)
	s.Cleanup(client.Close)
	return client
}

// streamed returns the first items of a stream, or the error that ends it before.
func (s *site) streamed(c *api.Client, f api.HistoryFilter, after string, count int) (items []api.HistoryItem, _ error) {
	for event, err := range c.HistoryEvents(s.Context(), f, after) {
		if err != nil {
			return items, err
		}
		if event.Item != nil {
			require.Equal(s, event.Item.Cursor, event.Cursor)
			items = append(items, *event.Item)
		}
		if len(items) == count {
			break
		}
	}
	return items, nil
}

func requireStatus(t testing.TB, status int, text string, err error) {
	t.Helper()
	require.ErrorContains(t, err, text)
	require.ErrorContains(t, err, fmt.Sprintf("(HTTP %d)", status))
}

// keys returns the keys of the index that belong to blocks.
func (s *site) keys() (keys []string) {
	for e, err := range s.store.Store.Scan(nil, nil) {
		require.NoError(s, err)
		if !slices.Contains([]string{spanKey, spanCopyKey, unrepairedKey}, string(e.Key)) {
			keys = append(keys, string(e.Key))
		}
	}
	return keys
}

// watchedStore counts reads, and can fail writes.
type watchedStore struct {
	store.Store
	reads, readBytes, largestBatch atomic.Int64
	batches                        stm.Var[int]
	failFrom                       atomic.Int64           // the first batch to fail, or 0
	beforeGet                      atomic.Pointer[func()] // runs once
}

func (w *watchedStore) Get(key []byte) ([]byte, error) {
	if hook := w.beforeGet.Swap(nil); hook != nil {
		(*hook)()
	}
	value, err := w.Store.Get(key)
	w.reads.Add(1)
	w.readBytes.Add(int64(len(value)))
	return value, err
}

func (w *watchedStore) Scan(from, to []byte) iter.Seq2[store.Entry, error] {
	return func(yield func(store.Entry, error) bool) {
		w.reads.Add(1)
		for e, err := range w.Store.Scan(from, to) {
			w.reads.Add(1)
			w.readBytes.Add(int64(len(e.Value)))
			if !yield(e, err) {
				return
			}
		}
	}
}

func (w *watchedStore) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	if from := w.failFrom.Load(); from > 0 && int64(w.batches.Load(ctx)+1) >= from {
		return nil, errors.New("the disk is gone")
	}
	w.largestBatch.Store(max(w.largestBatch.Load(), int64(b.SizeBytes())))
	defer stm.Commit(ctx, func(tx *stm.Tx) { w.batches.Set(tx, w.batches.Get(tx)+1) })
	return w.Store.Apply(ctx, b, d)
}

// awaitKeys waits until pruning has left so many keys.
func (s *site) awaitKeys(count int) {
	for seen := s.store.batches.Load(s.Context()); len(s.keys()) > count; seen = s.store.batches.Load(s.Context()) {
		require.NoError(s, stm.Await(s.Context(), func(tx *stm.Tx) bool { return s.store.batches.Get(tx) > seen }))
	}
	require.Len(s, s.keys(), count)
}
