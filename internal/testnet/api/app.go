package api

import "net/http"

// appRequestsMax bounds the requests to one attachment. Each has a limit of its own, or slow handlers
// would use up the places of /status, or those of another attachment.
const appRequestsMax = 64

// serveApp gives all methods below a prefix to a program's own handler, which sees the paths without it.
// The description of the interface leaves them out, since only the program knows them.
func (h *handler) serveApp(mux *http.ServeMux, prefix string, routes http.Handler) {
	limited := newLimit(appRequestsMax, &h.usage.refused.requests).guard(http.StripPrefix(prefix, routes).ServeHTTP)
	mux.Handle(prefix+"/", http.MaxBytesHandler(limited, SignedBytesMax))
}
