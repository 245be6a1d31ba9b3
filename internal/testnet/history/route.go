package history

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"slices"

	"github.com/synodkit/synod/internal/testnet/api"
)

// server answers on one port.
type server struct {
	index *Index // nil if the history is off
	turns *turns
}

// Route returns GET /history for one port. x is nil if the node keeps no history.
func Route(x *Index) api.Route {
	s := server{x, newTurns()}
	return api.Route{
		Pattern: "GET /history", Summary: "Transactions and events of final blocks: a page, or with Accept: text/event-stream a stream",
		Texts: []string{"kind", "value", "before", "after"}, Body: reflect.TypeFor[api.HistoryPage](), Public: true,
		Handler: s.servePage, Stream: s.serveStream,
	}
}

// parameters returns a request's filter, and the parameter that holds its cursor. It refuses any other
// parameter, since a mistyped filter would list everything.
func (s server) parameters(r *http.Request, cursorName string) (f api.HistoryFilter, cursor string, _ error) {
	if s.index == nil {
		return f, "", api.NotFound("%s", api.HistoryOff)
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return f, "", invalid("the query: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if name != "kind" && name != "value" && name != cursorName {
			return f, "", invalid("unknown parameter %.40q: want kind, value, and before for a page or after for a stream (Accept: text/event-stream)", name)
		}
		if len(query[name]) > 1 {
			return f, "", invalid("%s is given %d times, limit is 1", name, len(query[name]))
		}
	}
	return api.HistoryFilter{Kind: query.Get("kind"), Value: query.Get("value")}, query.Get(cursorName), nil
}

func (s server) servePage(w http.ResponseWriter, r *http.Request) {
	body, err := s.encodedPage(r)
	if err != nil {
		api.Fail(w, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_, _ = w.Write(append(body, '\n')) // the client's connection is all that can fail
}

func (s server) encodedPage(r *http.Request) (body []byte, _ error) {
	filter, before, err := s.parameters(r, "before")
	if err != nil {
		return nil, err
	}
	request, err := s.index.preparePage(r.Context(), filter, before)
	if err != nil {
		return nil, err
	}
	err = s.turns.take(r.Context(), func() error {
		page, err := s.index.readPage(r.Context(), request)
		if err == nil {
			body, err = json.Marshal(page)
		}
		return err
	})
	return body, err
}
