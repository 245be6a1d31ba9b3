package main

import (
	"net/http"
	"net/url"
	"path"
	"strings"
)

// keepKeys lets keys reach mux as given. ServeMux redirects a path with "//", "." or ".." to the
// clean one, which names another key, so the key is passed on as a single escaped segment.
// Any other path that is not clean is refused, since its redirect could change a key too.
func keepKeys(mux http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		for _, prefix := range []string{"/kv/", "/watch/"} {
			if key, ok := strings.CutPrefix(r.URL.Path, prefix); ok {
				r = r.Clone(r.Context())
				r.URL.RawPath = prefix + strings.ReplaceAll(url.PathEscape(key), ".", "%2E")
				mux.ServeHTTP(w, r)
				return
			}
		}
		if p := r.URL.Path; p != path.Clean(p) && p != path.Clean(p)+"/" {
			err := invalid(`the path is %q, only a key may contain "//" or the segments "." and ".."`, p)
			reply(w, statusOf(err), failure{Error: err.Error()})
			return
		}
		mux.ServeHTTP(w, r)
	}
}
