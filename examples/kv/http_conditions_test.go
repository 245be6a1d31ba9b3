package main

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func send(ctx context.Context, h http.Handler, method, target string, header http.Header) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, method, target, strings.NewReader("v"))
	maps.Copy(r.Header, header)
	h.ServeHTTP(w, r)
	return w
}

// checkConditions uses the cluster of TestHTTP. TAG stands for the key's present entity tag.
func checkConditions(ctx context.Context, t *testing.T, h http.Handler) {
	tag := func() string { return send(ctx, h, "GET", "/kv/tagged", nil).Header().Get("ETag") }
	for _, x := range []struct {
		method, match, noneMatch string
		status                   int
	}{
		{"PUT", "*", "", 412}, {"PUT", `"0"`, "", 412}, {"PUT", `"1", "2"`, "*", 412}, {"PUT", "", "*", 200}, {"PUT", "", "*", 412},
		{"PUT", "TAG", "", 200}, {"PUT", `"1"`, "", 412}, {"PUT", `"a,b", TAG`, "", 200}, {"PUT", "W/TAG", "", 412}, {"PUT", "*", `"1"`, 200},
		{"PUT", "", `"1", W/TAG`, 412}, {"PUT", "7", "", 400}, {"PUT", " ", "", 400}, {"PUT", "TAG x", "", 400},
		{"GET", "", "TAG", 304}, {"GET", "*", `"1"`, 200}, {"GET", `"1"`, "", 412}, {"DELETE", `"1"`, "", 412}, {"DELETE", "TAG", "", 200},
	} {
		before, header := tag(), http.Header{}
		for name, value := range map[string]string{"If-Match": x.match, "If-None-Match": x.noneMatch} {
			if value != "" {
				header.Set(name, strings.ReplaceAll(value, "TAG", before))
			}
		}
		require.Equal(t, x.status, send(ctx, h, x.method, "/kv/tagged", header).Code, "%+v", x)
		require.Equal(t, x.status == 200 && x.method != "GET", tag() != before, "%+v", x)
	}
}

func checkListing(ctx context.Context, t *testing.T, h http.Handler) {
	for _, key := range []string{"l", "l/", "l/a&b", "l/%FE", "l/%FF", "m"} {
		require.Equal(t, 200, send(ctx, h, "PUT", "/kv/"+key, nil).Code)
	}
	var keys []string
	for next := "/kv?prefix=l/&limit=1"; next != ""; {
		var p page
		require.NoError(t, json.Unmarshal(send(ctx, h, "GET", next, nil).Body.Bytes(), &p))
		require.Len(t, p.Entries, 1)
		keys, next = append(keys, cmp.Or(p.Entries[0].Escaped, p.Entries[0].Key)), p.Next
	}
	require.Equal(t, []string{"l/", "l/a&b", "l%2F%FE", "l%2F%FF"}, keys)
}
