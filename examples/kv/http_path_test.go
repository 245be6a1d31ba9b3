package main

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// checkKeysAsGiven writes and reads keys that are not clean paths. It uses the cluster of TestHTTP.
func checkKeysAsGiven(ctx context.Context, t *testing.T, m member, server *httptest.Server) {
	handler := api{member: m}.handler()
	call := func(method, target, body string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequestWithContext(ctx, method, target, strings.NewReader(body)))
		return w
	}
	for text, key := range map[string]string{
		"a//b": "a//b", "/a": "/a", "/": "/", "a/": "a/", "a//": "a//",
		".": ".", "..": "..", "a/./b": "a/./b", "a/../b": "a/../b", "../status": "../status",
		"%2E%2E%2Fc": "../c", "a%252Fb": "a%2Fb", "a+b%20%3F%23": "a+b ?#", "ü//%00": "ü//\x00", "%FF": "\xff",
	} {
		w := call("PUT", "/kv/"+text+"?if-revision=0", "v")
		require.Equal(t, http.StatusOK, w.Code, "%s: %s", text, w.Body)
		e, err := m.get(ctx, key)
		require.NoError(t, err)
		require.Equal(t, "v", e.Value, text)
		require.Equal(t, http.StatusOK, call("GET", "/kv/"+text, "").Code, text)
	}
	watch, err := server.Client().Get(server.URL + "/watch/a//b")
	require.NoError(t, err)
	defer watch.Body.Close()
	var seen entry
	require.NoError(t, json.NewDecoder(watch.Body).Decode(&seen))
	require.Equal(t, "v", seen.Value)
}
