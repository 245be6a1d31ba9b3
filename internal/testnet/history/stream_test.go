package history

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
)

func TestStreamEndsOnlyOnceItsCursorStandsStill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const growing = 4 * stillMax
		s, start := newSite(t).start(), time.Now()
		s.catchUp()
		var producer sync.WaitGroup
		defer producer.Wait()
		producer.Go(func() {
			for time.Since(start) < growing && env.Sleep(t.Context(), stillMax/2) == nil {
				s.add()
			}
		})
		answer := httptest.NewRecorder()
		Route(s.index).Stream(answer, httptest.NewRequest(http.MethodGet, "/history?value=bob", nil))
		require.GreaterOrEqual(t, time.Since(start), growing+stillMax)
		require.LessOrEqual(t, time.Since(start), growing+stillMax+heartbeat)
		require.Equal(t, "close", answer.Header().Get("Connection"))
	})
}

func TestFilteredStreamSkipsBlocksWithoutAMatch(t *testing.T) {
	s := newSite(t).start()
	quiet := func() {
		for range 8 * lookupsMax {
			s.add()
		}
	}
	s.add(entry("other", "alice", "transfer"))
	quiet()
	s.add(mark())
	quiet()
	s.add(entry("paid", "alice", "transfer", "bob"))
	s.add(entry("paid again", "alice", "transfer", "bob"))
	quiet()
	s.catchUp()
	v := s.index.view.Load(t.Context())
	for _, f := range []api.HistoryFilter{{Value: "bob"}, {Kind: "transfer", Value: "bob"}} {
		filter, err := s.index.selectionOf(f)
		require.NoError(t, err)
		s.store.reads.Store(0)
		var items []api.HistoryItem
		for at := s.index.genesis; at != s.index.endOf(v.Tip); {
			read, err := s.index.stepAfter(t.Context(), v, filter, at)
			require.NoError(t, err)
			items, at = append(items, read.items...), read.next
		}
		require.Equal(t, []string{"mark", "paid", "paid again"}, namesOf(items))
		require.Less(t, s.store.reads.Load(), int64(5*lookupsMax))
	}
}
