package api

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

type viewTree struct {
	Label    string `json:"label"`
	Branches []viewTree
}

func withViews(views *Views, answer func(key string)) http.Handler {
	route := JSON("GET /query/{key...}", "", func(r *http.Request) (Value, error) {
		answer(r.PathValue("key"))
		return Value{}, nil
	}, "height")
	route.Views = views
	return NewHandler(newFake(), Extra{Metrics: http.NotFoundHandler(), Routes: []Route{route}})
}

func TestEndlessViewLeavesRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var running atomic.Int32
		done := make(chan struct{})
		views := NewViews([]View{{Name: "endless"}, {Name: "quick"}})
		answer := func(key string) {
			if strings.HasPrefix(key, "@endless") {
				running.Add(1)
				<-done
			}
		}
		ports := []http.Handler{withViews(views, answer), withViews(views, answer)}
		call := func(port int, method, path, body string) *httptest.ResponseRecorder {
			w := httptest.NewRecorder()
			ports[port].ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader(body)))
			return w
		}
		othersWork := func() {
			require.Equal(t, http.StatusAccepted, call(0, "POST", "/tx", "ok").Code)
			for _, key := range []string{"names/a", "names?height=1", "@version", "@quick/{}", "@endles"} {
				require.Equal(t, http.StatusOK, call(0, "GET", "/query/"+key, "").Code, key)
			}
		}

		var clients sync.WaitGroup
		for i := range 4 * requestsMax {
			clients.Go(func() {
				call(i%2, "GET", []string{"/query/@endless", "/query/@endless@hex@/a0", "/query/@endless/{}?height=1"}[i%3], "")
			})
		}
		synctest.Wait()
		turns := running.Load()
		require.LessOrEqual(t, int(turns), viewTurns()/2)
		othersWork()

		clients.Wait() // each has got a refusal, although no view has returned
		late := call(0, "GET", "/query/@endless", "")
		require.Equal(t, http.StatusServiceUnavailable, late.Code)
		require.JSONEq(t, `{"error":"view endless has not answered within 10s"}`, late.Body.String())
		require.Equal(t, turns, running.Load(), "a view keeps its turn after its client has gone")
		othersWork()

		close(done)
		require.Equal(t, http.StatusOK, call(0, "GET", "/query/@endless", "").Code)
	})
}

func TestCallsOnOnePortDoNotQueueBeforeThoseOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var clients sync.WaitGroup
		defer clients.Wait()
		finish := make(chan struct{})
		defer close(finish)
		call := func(port http.Handler) {
			clients.Go(func() { port.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/query/@costly", nil)) })
		}
		views := NewViews([]View{{Name: "costly"}})
		public := withViews(views, func(string) { <-finish })
		for range viewCallsMax {
			call(public)
		}
		synctest.Wait()

		var served atomic.Bool
		call(withViews(views, func(string) { served.Store(true) }))
		synctest.Wait()
		finish <- struct{}{}
		synctest.Wait()
		require.True(t, served.Load(), "the other port gets the first turn that ends")
	})
}

func TestOpenAPIDescribesViews(t *testing.T) {
	views := NewViews([]View{{Name: "tree", Args: reflect.TypeFor[struct{ Depth uint64 }](), Answer: reflect.TypeFor[viewTree]()}})
	w := httptest.NewRecorder()
	withViews(views, nil).ServeHTTP(w, httptest.NewRequest("GET", "/openapi.json", nil))
	var description struct{ Paths map[string]json.RawMessage }
	require.NoError(t, json.Unmarshal(w.Body.Bytes(), &description))
	for _, part := range []string{`"Depth"`, `"label"`, `"Branches"`, `"height"`} {
		require.Contains(t, string(description.Paths["/query/@tree/{args}"]), part)
	}
}
