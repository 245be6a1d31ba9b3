package main

import (
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"
)

var keyRoute = regexp.MustCompile(`/(kv|watch)/`)

// keepKeys lets keys reach mux as given. ServeMux redirects a path with "//", "." or ".." to the
// clean one, which names another key, so the key is passed on as a single escaped segment.
// A path that is not clean before the key keeps its redirect, unless that would change the key too.
func keepKeys(mux http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		switch at := keyRoute.FindStringIndex(r.URL.Path); {
		case at == nil:
		case at[0] == 0:
			r = r.Clone(r.Context())
			r.URL.RawPath = r.URL.Path[:at[1]] + strings.ReplaceAll(url.PathEscape(r.URL.Path[at[1]:]), ".", "%2E")
		case !isClean(r.URL.Path[at[0]:]):
			err := invalid(`the path is %q, only a key may contain "//" or the segments "." and ".."`, r.URL.Path)
			reply(w, statusOf(err), failure{Error: err.Error()})
			return
		}
		mux.ServeHTTP(w, r)
	}
}

func isClean(p string) bool { return strings.TrimSuffix(p, "/") == path.Clean(p) }
