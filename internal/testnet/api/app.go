package api

import "net/http"

// appRequestsMax bounds the requests below /app/. They have a limit of their own, or slow handlers
// would use up the places of /status.
const appRequestsMax = 64

// serveApp gives all methods below /app/ to a program's own handler, which sees the paths without /app.
// The description of the interface leaves them out, since only the program knows them.
func serveApp(mux *http.ServeMux, h http.Handler) {
	limited := newLimit(appRequestsMax).guard(http.StripPrefix("/app", h).ServeHTTP)
	mux.Handle("/app/", http.MaxBytesHandler(limited, SignedBytesMax))
}
