package history

import (
	"context"
	"encoding/json"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

const benchAccounts = 500

// onDisk runs f with a new Pebble store.
func onDisk(b *testing.B, f func(disk store.Store)) {
	require.NoError(b, registry.Run(b.Context(), func(_ context.Context, scope *registry.Scope) error {
		defer scope.Stop()
		disk, err := pebble.Open(scope, b.TempDir(), pebble.Config{})
		require.NoError(b, err)
		f(disk)
		return nil
	}))
}

// work adds up the cost of one side of a comparison.
type work struct {
	elapsed     time.Duration
	allocations uint64
}

func (w *work) add(f func()) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	began := time.Now()
	f()
	w.elapsed += time.Since(began)
	runtime.ReadMemStats(&after)
	w.allocations += after.Mallocs - before.Mallocs
}

// reportPerItem reports means. A ratio above 1 means that the history is slower than its baseline.
func reportPerItem(b *testing.B, ours, baseline work, items int) {
	count := float64(b.N * items)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(ours.elapsed)/count, "ns/item")
	b.ReportMetric(float64(baseline.elapsed)/count, "baseline-ns/item")
	b.ReportMetric(float64(ours.elapsed)/float64(baseline.elapsed), "x-time")
	b.ReportMetric(float64(ours.allocations)/count, "allocs/item")
	b.ReportMetric(float64(baseline.allocations)/count, "baseline-allocs/item")
}

// BenchmarkIndex indexes a chain of payments in a new store. Its baseline stores each payment as JSON
// under its place, with a batch for each block, and so can find nothing by account or kind.
func BenchmarkIndex(b *testing.B) {
	for _, items := range []int{20_000, 200_000} {
		b.Run(fmt.Sprint("items=", items), func(b *testing.B) {
			var blocks [][]Entry
			for block := range items / paymentsPerBlock {
				blocks = append(blocks, paymentsOf(block, benchAccounts))
			}
			var ours, baseline work
			for b.Loop() {
				onDisk(b, func(disk store.Store) { baseline.add(func() { storeAsJSON(b, disk, blocks) }) })
				onDisk(b, func(disk store.Store) {
					s := newSiteOn(b, disk).start()
					defer s.stop()
					ours.add(func() {
						for _, entries := range blocks {
							s.add(entries...)
						}
						s.catchUp()
					})
				})
			}
			reportPerItem(b, ours, baseline, items)
		})
	}
}

func storeAsJSON(b *testing.B, disk store.Store, blocks [][]Entry) {
	for height, entries := range blocks {
		batch := new(store.Batch)
		for i, e := range entries {
			encoded, err := json.Marshal(e)
			require.NoError(b, err)
			batch.Put(recordKey(chain.BlockNo(height), itemRecord, uint32(i)), encoded)
		}
		ticket, err := disk.Apply(b.Context(), batch, store.Visible)
		require.NoError(b, err)
		require.NoError(b, ticket.Wait(b.Context()))
	}
}

// BenchmarkStream reads a whole history over HTTP as a stream, beside reading it in pages. Both times
// include the client, and the pauses that keep a port's readers from taking a whole processor.
func BenchmarkStream(b *testing.B) {
	for _, items := range []int{5_000, 50_000} {
		b.Run(fmt.Sprint("items=", items), func(b *testing.B) {
			onDisk(b, func(disk store.Store) {
				s := newSiteOn(b, disk).start()
				defer s.stop()
				s.addPayments(items, benchAccounts)
				var ours, baseline work
				for b.Loop() {
					paging, streaming := s.serve(), s.serve() // each port has its own pauses
					baseline.add(func() { require.Equal(b, items, countPaged(b, paging)) })
					ours.add(func() { awaitStreamed(b, streaming, s.index.genesis.String(), items) })
				}
				reportPerItem(b, ours, baseline, items)
			})
		})
	}
}

func countPaged(b *testing.B, client *api.Client) (items int) {
	for before := ""; ; {
		page, err := client.History(b.Context(), all, before)
		require.NoError(b, err)
		items += len(page.Items)
		if before = page.Next; before == "" {
			return items
		}
	}
}

func awaitStreamed(b *testing.B, client *api.Client, after string, items int) {
	for event, err := range client.HistoryEvents(b.Context(), all, after) {
		if err != nil {
			b.Fatal(err)
		}
		if event.Item != nil {
			items--
		}
		if items == 0 {
			return
		}
	}
}
