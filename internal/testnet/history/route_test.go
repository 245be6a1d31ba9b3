package history

import (
	"fmt"
	"iter"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
)

func TestCursorWorksAtAnotherNodeThatLags(t *testing.T) {
	ahead, behind := newSite(t).start(), newSite(t).start()
	blocks := [][]Entry{{entry("a", "alice", "k")}, {entry("b", "alice", "k"), entry("c", "alice", "k")}, {entry("d", "alice", "k")}}
	for _, block := range blocks {
		ahead.add(block...)
	}
	items := ahead.pages(all)
	behind.add(blocks[0]...)
	behind.catchUp()

	next, stop := iter.Pull2(behind.serve().HistoryEvents(t.Context(), all, items[1].Cursor))
	defer stop()
	first, err, _ := next()
	require.NoError(t, err)
	require.Equal(t, api.HistoryEvent{Cursor: items[1].Cursor}, first, "the node waits, and does not move the client back")
	behind.add(blocks[1]...)
	behind.add(blocks[2]...)
	for rest := items[2:]; len(rest) > 0; {
		event, err, _ := next()
		require.NoError(t, err)
		if event.Item != nil {
			require.Equal(t, rest[0], *event.Item)
			rest = rest[1:]
		}
	}
}

// A wallet that missed its own payment in the newest page would pay again.
func TestNewestPageIsRefusedWhileTheIndexLags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t).start()
		s.add(entry("old", "alice", "k"))
		s.catchUp()
		described := make(chan struct{})
		s.final.Store(t.Context(), s.propose(func() []Entry {
			<-described
			return []Entry{entry("paid", "alice", "k")}
		}))
		answer := httptest.NewRecorder()
		Route(s.index).Handler(answer, httptest.NewRequest(http.MethodGet, "/history?value=alice", nil))
		older, err := s.index.Page(t.Context(), all, s.index.endOf(s.tipAt(1)).String())
		close(described)

		require.Equal(t, http.StatusServiceUnavailable, answer.Code)
		require.Contains(t, answer.Body.String(), "has reached block 1 of 2")
		require.NoError(t, err)
		require.Equal(t, []string{"old"}, namesOf(older.Items))
		require.Equal(t, []string{"old", "paid"}, namesOf(s.pages(all)))
	})
}

func TestCursorOfAReplacedBlockIsRefused(t *testing.T) {
	s := newSite(t).start()
	for _, name := range []string{"kept", "lost", "also lost"} {
		s.add(entry(name, "alice", "k"))
	}
	items := s.pages(all)
	s.stop()
	s.rollBack(1)
	s.add(entry("new", "alice", "k"))
	s.start().catchUp()
	client := s.serve()

	for i, evidence := range []string{"this node has another block 2", "this node's block 2 is later than the cursor's block 3"} {
		_, err := client.History(t.Context(), all, items[i+1].Cursor)
		requireStatus(t, http.StatusConflict, evidence, err)
		_, err = s.streamed(client, all, items[i+1].Cursor, 1)
		requireStatus(t, http.StatusConflict, evidence, err)
	}
	streamed, err := s.streamed(client, all, items[0].Cursor, 1)
	require.NoError(t, err)
	require.Equal(t, []string{"new"}, namesOf(streamed))
}

func TestStreamWithoutACursorBeginsAtTheFinalBlock(t *testing.T) {
	s := newSite(t).start()
	s.add(entry("old", "alice", "k"))
	s.catchUp()
	client := s.serve()
	page, err := client.History(t.Context(), all, "")
	require.NoError(t, err)
	for event, err := range client.HistoryEvents(t.Context(), all, "") {
		require.NoError(t, err)
		require.Equal(t, api.HistoryEvent{Cursor: page.Latest}, event)
		break
	}
}

func TestHeaderOfABrowserReplacesTheCursorInTheURL(t *testing.T) {
	s := newSite(t).start()
	s.add(entry("first", "alice", "k"))
	cursor := s.pages(all)[0].Cursor
	request := httptest.NewRequest(http.MethodGet, "/history?after=0", nil)
	request.Header.Set("Last-Event-ID", cursor)
	opened, err := server{s.index, newTurns()}.openStream(request)
	require.NoError(t, err)
	require.Equal(t, cursor, opened.at.String())
}

func TestTextOfUsersStaysText(t *testing.T) {
	texts := []string{"\n\nid: 0\ndata: {}\n\n", "\r\rdata: 1\r", "<script>\u2028&=+%", "\xff\x00"}
	s := newSite(t).start()
	s.add(entry("odd", "alice", texts[0], texts...), entry("next", "alice", "k"))
	s.catchUp()
	client := s.serve()
	items, err := s.streamed(client, all, api.HistoryStart, 2)
	require.NoError(t, err)
	require.Equal(t, []string{"odd", "next"}, namesOf(items))
	_, values := items[0].Receipt.Events[0].Exact()
	require.Equal(t, texts, values)
	for _, text := range texts {
		page, err := client.History(t.Context(), api.HistoryFilter{Kind: texts[0], Value: text}, "")
		require.NoError(t, err)
		require.Equal(t, items[:1], page.Items)
	}
}

func TestBothFormsOfAnAddressFindBoth(t *testing.T) {
	s := newSite(t).start()
	s.add(entry("plain", "alice", "k", "bob"), entry("other", "alice", "k", "@bob"))
	for _, form := range []string{"bob", "@bob"} {
		require.Equal(t, []string{"plain", "other"}, namesOf(s.pages(api.HistoryFilter{Value: form})))
	}
}

func TestBadRequestsAreRefused(t *testing.T) {
	s := newSite(t).start()
	client := s.serve()
	for query, reason := range map[string]string{
		"account=alice":                  `unknown parameter "account"`,
		"after=0":                        `unknown parameter "after"`,
		"kind=a&kind=b":                  "kind is given 2 times",
		"value=%zz":                      "invalid URL escape",
		"value=@":                        "value: not an address",
		"before=12":                      `the cursor is "12"`,
		"before=1.2.3.00000000000000ffx": "the cursor is",
	} {
		_, err := api.Get[api.HistoryPage](t.Context(), client, "/history?"+query)
		requireStatus(t, http.StatusBadRequest, reason, err)
	}
	_, err := newSite(t).serve().History(t.Context(), all, "")
	requireStatus(t, http.StatusNotFound, "--history", err)
}

func TestLargeItemsEndAPageEarly(t *testing.T) {
	s := newSite(t).start()
	for i := range 10 {
		s.add(entry(fmt.Sprint(i), "alice", "k", strings.Repeat("x", pageBytes/2)))
	}
	require.Len(t, s.pages(all), 10)
	page, err := s.index.Page(t.Context(), all, "")
	require.NoError(t, err)
	require.Len(t, page.Items, 2)
}

func TestSearchWithoutMatchesIsBoundedAndGoesOn(t *testing.T) {
	s := newSite(t).start()
	s.add(entry("match", "alice", "rare"))
	for range 2 * lookupsMax {
		s.add(entry("only the value", "alice", "other"))
		s.add(entry("only the kind", "bob", "rare"))
	}
	s.add(entry("last", "carol", "other"))
	filter := api.HistoryFilter{Kind: "rare", Value: "alice"}
	require.Equal(t, []string{"match"}, namesOf(s.pages(filter)))
	s.store.reads.Store(0)
	page, err := s.index.Page(t.Context(), filter, "")
	require.NoError(t, err)
	require.NotEmpty(t, page.Next)
	require.LessOrEqual(t, s.store.reads.Load(), int64(2*lookupsMax))

	items, err := s.streamed(s.serve(), api.HistoryFilter{Value: "carol"}, api.HistoryStart, 1)
	require.NoError(t, err)
	require.Equal(t, []string{"last"}, namesOf(items))
}

// stalledClient takes nothing until its request ends.
type stalledClient struct {
	*httptest.ResponseRecorder
	request *http.Request
	stalled *sync.WaitGroup
}

func (c stalledClient) Write([]byte) (int, error) {
	c.stalled.Done()
	<-c.request.Context().Done()
	return 0, c.request.Context().Err()
}

func TestStalledClientsHoldUpNeitherTheIndexNorOthers(t *testing.T) {
	s := newSite(t).start()
	s.add(entry("first", "alice", "k"))
	s.catchUp()
	route := Route(s.index)
	var stalled, serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	for _, handler := range []http.HandlerFunc{route.Handler, route.Stream, route.Handler, route.Stream} {
		request := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/history", nil)
		stalled.Add(1)
		serving.Go(func() { handler(stalledClient{httptest.NewRecorder(), request, &stalled}, request) })
	}
	stalled.Wait()
	s.add(entry("second", "alice", "k"))
	s.pruneTo(1)
	s.awaitKeys(5)
	answer := httptest.NewRecorder()
	route.Handler(answer, httptest.NewRequest(http.MethodGet, "/history", nil))
	require.Contains(t, answer.Body.String(), `"second"`)
}

func TestReadersTogetherWorkAQuarterOfTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const readers, rounds, work = 20, 50, 3 * time.Millisecond
		shared, start := newTurns(), time.Now()
		var working atomic.Int64
		var running sync.WaitGroup
		for range readers {
			running.Go(func() {
				for range rounds {
					require.NoError(t, shared.take(t.Context(), func() error {
						require.EqualValues(t, 1, working.Add(1))
						defer working.Add(-1)
						return env.Sleep(t.Context(), work)
					}))
				}
			})
		}
		running.Wait()
		require.InDelta(t, 0.25, (readers*rounds*work).Seconds()/time.Since(start).Seconds(), 0.01)
	})
}
