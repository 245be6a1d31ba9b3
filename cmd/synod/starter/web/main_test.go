package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// newSite returns the page's server, before a node that answers each request with what it has got.
func newSite(t *testing.T) (site http.Handler, nodeHost string) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Synod-Public") == "" {
			t.Error("the node would take this visitor for its operator")
		}
		user, password, _ := r.BasicAuth()
		fmt.Fprintf(w, "%s:%s@%s%s accept=%s cookie=%s", user, password, r.Host, r.RequestURI, r.Header.Get("Accept"), r.Header.Get("Cookie"))
	}))
	t.Cleanup(node.Close)
	target := &url.URL{Scheme: "http", User: url.UserPassword("wallet", "secret"), Host: node.Listener.Addr().String(), Path: "/chain"}
	return allowHosts([]string{"shop.example"}, routes(target)), target.Host
}

func ask(site http.Handler, host, route string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(route, " ")
	r := httptest.NewRequest(method, "/node"+path, nil)
	r.Host = host
	r.Header.Set("Accept", "text/event-stream")
	r.Header.Set("Cookie", "session=1")
	w := httptest.NewRecorder()
	site.ServeHTTP(w, r)
	return w
}

func TestClientReachesTheNode(t *testing.T) {
	site, nodeHost := newSite(t)
	for _, route := range []string{
		"GET /ledger", "GET /status", "GET /history?kind=claim", "GET /chain?from=1", "GET /query/names%2Fa%2F..%2Fb",
		"GET /account/00", "GET /tx/00", "POST /tx", "POST /txs", "POST /simulate", "PUT /app/indexer/item",
	} {
		_, path, _ := strings.Cut(route, " ")
		require.Equal(t, "wallet:secret@"+nodeHost+"/chain"+path+" accept=text/event-stream cookie=", ask(site, "localhost", route).Body.String())
	}
}

func TestVisitorsGetNoRouteOfTheOperator(t *testing.T) {
	site, _ := newSite(t)
	for _, route := range []string{
		"GET /checkpoint", "GET /peers", "GET /settings", "GET /metrics", "GET /debug/scopes", "DELETE /peers/bans/a",
		"GET /query/%2e%2e/checkpoint", "GET /app/..%2Fcheckpoint",
	} {
		require.Equal(t, http.StatusNotFound, ask(site, "localhost", route).Code, route)
	}
}

func TestForeignNamesAreRefused(t *testing.T) {
	site, _ := newSite(t)
	for _, host := range []string{"localhost:8080", "127.0.0.1:8080", "[::1]:8080", "Shop.example"} {
		require.Equal(t, http.StatusOK, ask(site, host, "GET /ledger").Code, host)
	}
	require.Equal(t, http.StatusForbidden, ask(site, "other.example:8080", "GET /ledger").Code)
}
