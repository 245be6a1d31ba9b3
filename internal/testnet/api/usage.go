package api

import (
	"net/http"
	"sync/atomic"
)

// Usage counts the streams of one port, and the requests that its limits have refused. The zero value is ready.
type Usage struct {
	streams atomic.Int64
	refused struct{ requests, streams, pages, views atomic.Uint64 }
}

// Streams returns how many clients follow /events or a route with a Stream.
func (u *Usage) Streams() int { return int(u.streams.Load()) }

// Refused returns how many requests have found no place, by their kind.
func (u *Usage) Refused() map[string]uint64 {
	return map[string]uint64{
		"stream": u.refused.streams.Load(),
		"page":   u.refused.pages.Load(),
		"view":   u.refused.views.Load(),
		"other":  u.refused.requests.Load(),
	}
}

// countStream counts a request as a stream while next serves it.
func (u *Usage) countStream(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		u.streams.Add(1)
		defer u.streams.Add(-1)
		next(w, r)
	}
}
