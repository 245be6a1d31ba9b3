package history

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store/pebble"
)

const paymentsPerBlock = 200

func address(account int) string { return chain.HashOf(fmt.Append(nil, account)).String() }

// paymentsOf returns a block's payments among so many accounts, with the events of package bank.
func paymentsOf(block, accounts int) (entries []Entry) {
	for i := block * paymentsPerBlock; i < (block+1)*paymentsPerBlock; i++ {
		from, to := address(i%accounts), address((7*i+3)%accounts)
		e := entry("send", from, "transfer", from, "fees", "1")
		e.Tx = chain.HashOf(fmt.Append(nil, "payment", i))
		e.Receipt.Events = append(e.Receipt.Events, api.NewEvent("transfer", []string{from, to, fmt.Sprint(i % 1000)}))
		entries = append(entries, e)
	}
	return entries
}

// addPayments adds blocks of payments. Only the index keeps them.
func (s *site) addPayments(count, accounts int) {
	for range count / paymentsPerBlock {
		block := len(s.headers)
		s.final.Store(s.Context(), s.propose(func() []Entry { return paymentsOf(block, accounts) }))
	}
	s.catchUp()
}

// With -long the sizes are a hundred thousand and a million.
func TestCostOfAPageDoesNotGrowWithTheHistory(t *testing.T) {
	const accounts = 20
	small := long.N(4_000, 100_000)
	filters := []api.HistoryFilter{all, {Kind: "transfer"}, {Value: address(1)}, {Kind: "transfer", Value: address(1)}, {Value: "nobody"}, {Kind: "none", Value: "fees"}}
	s := newSite(t).start()
	type cost struct{ reads, bytes int64 }
	measure := func() (costs []cost) {
		middle := s.index.endOf(s.tipAt(len(s.headers) * 3 / 4)).String()
		for _, f := range filters {
			for _, before := range []string{"", middle} {
				s.store.reads.Store(0)
				s.store.readBytes.Store(0)
				_, err := s.index.Page(t.Context(), f, before)
				require.NoError(t, err)
				costs = append(costs, cost{s.store.reads.Load(), s.store.readBytes.Load()})
			}
		}
		return costs
	}
	s.addPayments(small, accounts)
	before := measure()
	s.addPayments(9*small, accounts)
	for i, after := range measure() {
		require.Equal(t, before[i].reads, after.reads, filters[i/2])
		require.LessOrEqual(t, after.reads, int64(2*itemsMax), filters[i/2])
		require.LessOrEqual(t, after.bytes, before[i].bytes*101/100, filters[i/2]) // later slots take more bytes
	}
}

// BenchmarkPage reads and encodes full pages from Pebble, for random accounts and from random depths.
// The items of an account lie in different blocks of the store, so its page shows the cost of missing the cache.
func BenchmarkPage(b *testing.B) {
	const accounts = 500
	err := registry.Run(b.Context(), func(_ context.Context, scope *registry.Scope) error {
		defer scope.Stop()
		disk, err := pebble.Open(scope, b.TempDir(), pebble.Config{})
		require.NoError(b, err)
		s := newSiteOn(b, disk).start()
		defer s.stop()
		for _, items := range []int{100_000, 1_000_000} {
			s.addPayments(items-len(s.headers)*paymentsPerBlock, accounts)
			r := rand.New(rand.NewPCG(1, 2))
			account := func() string { return address(r.IntN(accounts)) }
			s.benchmarkPages(b, fmt.Sprint("all/", items), r, func() api.HistoryFilter { return all })
			s.benchmarkPages(b, fmt.Sprint("account/", items), r, func() api.HistoryFilter { return api.HistoryFilter{Value: account()} })
			s.benchmarkPages(b, fmt.Sprint("both/", items), r, func() api.HistoryFilter { return api.HistoryFilter{Kind: "transfer", Value: account()} })
		}
		return nil
	})
	require.NoError(b, err)
}

func (s *site) benchmarkPages(b *testing.B, name string, r *rand.Rand, filter func() api.HistoryFilter) {
	b.Run(name, func(b *testing.B) {
		b.ReportAllocs()
		s.store.reads.Store(0)
		for b.Loop() {
			before := s.index.endOf(s.tipAt(len(s.headers) - r.IntN(len(s.headers)/2)))
			page, err := s.index.Page(b.Context(), filter(), before.String())
			require.NoError(b, err)
			require.Len(b, page.Items, itemsMax)
			_, err = json.Marshal(page)
			require.NoError(b, err)
		}
		var memory runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&memory)
		b.ReportMetric(float64(s.store.reads.Load())/float64(b.N), "reads/op")
		b.ReportMetric(float64(memory.HeapAlloc)/1e6, "heap-MB")
	})
}
