package api

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func requestFrom(ctx context.Context, address, path string) *http.Request {
	r := httptest.NewRequestWithContext(ctx, "GET", path, nil)
	r.RemoteAddr = address + ":1234"
	return r
}

func TestSparePlacesAreBounded(t *testing.T) {
	var refused atomic.Uint64
	l := newLimit(32, &refused)
	var leaves []func()
	takeAll := func(address string) (taken int) {
		for ; ; taken++ {
			leave, err := l.enter(requestFrom(t.Context(), address, "/"))
			if err != nil {
				return taken
			}
			leaves = append(leaves, leave)
		}
	}
	require.Equal(t, 32, takeAll("192.0.2.1"), "a proxy gets all regular places")
	require.Zero(t, takeAll("[::ffff:192.0.2.1]"), "the same address")
	require.Equal(t, spareEach, takeAll("[2001:db8::1]"))
	require.Zero(t, takeAll("[2001:db8::2]"), "the same subnet")
	require.Equal(t, spareEach, takeAll("192.0.2.2"))
	require.Zero(t, takeAll("192.0.2.3"), "the spare places are taken")
	require.EqualValues(t, 6, refused.Load())

	for _, leave := range leaves {
		leave()
	}
	require.Empty(t, l.held)
	require.Equal(t, 32, takeAll("192.0.2.3"))
}

func TestOneAddressShutsOutNoOther(t *testing.T) {
	for _, c := range []struct {
		path, kind string
		places     int
	}{
		{"/events", "stream", subscribersMax},
		{"/pages", "page", pagesMax},
		{"/query/@slow", "view", viewCallsMax},
		{"/query/key", "other", requestsMax},
		{"/app/slow/", "other", appRequestsMax},
	} {
		t.Run(c.path, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var clients sync.WaitGroup
				defer clients.Wait()
				ctx, end := context.WithCancel(t.Context())
				defer end()
				wait := func(http.ResponseWriter, *http.Request) { <-ctx.Done() }
				var usage Usage
				h := NewHandler(newFake(), Extra{
					Metrics: http.NotFoundHandler(), Usage: &usage,
					Attachments: map[string]http.Handler{"slow": http.HandlerFunc(wait)},
					Routes: []Route{
						{Pattern: "GET /pages", Handler: wait, Stream: wait},
						{Pattern: "GET /query/{key...}", Handler: wait, Views: NewViews([]View{{Name: "slow"}})},
					},
				})
				var answered atomic.Int32 // only a refusal comes at once
				call := func(address string, times int) {
					for range times {
						clients.Go(func() {
							h.ServeHTTP(httptest.NewRecorder(), requestFrom(ctx, address, c.path))
							answered.Add(1)
						})
					}
					synctest.Wait()
				}
				call("192.0.2.1", c.places+3)
				require.EqualValues(t, 3, answered.Load())
				call("192.0.2.2", spareEach)
				require.EqualValues(t, 3, answered.Load())
				require.EqualValues(t, 3, usage.Refused()[c.kind])
			})
		})
	}
}

// eventCounter is a client that only counts its events.
type eventCounter struct {
	http.ResponseWriter
	events *atomic.Int64
}

func (eventCounter) FlushError() error { return nil }

func (c eventCounter) Write(p []byte) (int, error) {
	c.events.Add(1)
	return len(p), nil
}

func TestMoreClientsOfEventsCostNoMoreWork(t *testing.T) {
	eventsFor := func(count int) int64 {
		var events atomic.Int64
		synctest.Test(t, func(t *testing.T) {
			var clients sync.WaitGroup
			defer clients.Wait()
			ctx, end := context.WithCancel(t.Context())
			defer end()
			f := newFake()
			h := handlerOf(f)
			for i := range count {
				r := requestFrom(ctx, fmt.Sprint("192.0.2.", i%200), "/events")
				clients.Go(func() { h.ServeHTTP(eventCounter{httptest.NewRecorder(), &events}, r) })
			}
			synctest.Wait()
			events.Store(0)
			for range 100 {
				f.set(t, func(s *Status) { s.Height++ })
				<-time.After(eventPause)
			}
		})
		return events.Load()
	}
	few := eventsFor(promptClients)
	require.Less(t, eventsFor(4*promptClients), few+few/4)
}
