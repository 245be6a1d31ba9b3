package api

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/synodkit/synod/node/health"
)

const withheld = "only the node's operator sees the details"

// Public marks routes as fit for a public port. Their answers must name no peer and no file.
func Public(routes ...Route) []Route {
	routes = slices.Clone(routes)
	for i := range routes {
		routes[i].Public = true
	}
	return routes
}

// Public returns what anybody may know of a status. Causes and remedies name peers and files.
func (s Status) Public() Status {
	public := Status{
		Name: s.Name, PeerID: s.PeerID, Genesis: s.Genesis, Consensus: s.Consensus, Rules: s.Rules,
		Height: s.Height, Tip: s.Tip, Slot: s.Slot, Root: s.Root, Final: s.Final, Oldest: s.Oldest,
		Peers: s.Peers, Rollbacks: s.Rollbacks, Mempool: s.Mempool, Era: s.Era, Origin: s.Origin,
		NewestAppVersion: s.NewestAppVersion,
	}
	if s.Stall != "" {
		public.Stall = withheld
	}
	if s.Health.Kind != "" && !s.Health.Warning {
		public.Health = health.Condition{Kind: s.Health.Kind, Cause: withheld}
	}
	return public
}

// PublicReason returns what anybody may know of a failure of the node. It copies nothing from reason.
func PublicReason(reason string) string {
	const full = "mempool: full" // the text of mempool.ErrFull
	const advice = ": try again later, or ask another node"
	if strings.HasPrefix(reason, full) {
		return full + ": offer a higher fee, or try again later"
	}
	if strings.HasSuffix(reason, underWay) {
		return "too many such requests" + underWay + advice
	}
	for _, kind := range health.Kinds() {
		if strings.HasPrefix(reason, string(kind)+":") {
			return string(kind) + advice
		}
	}
	return "the node cannot answer" + advice
}

// HideFailures replaces the body of each answer with a status from 500 on by its [PublicReason].
func HideFailures(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		held := &failureWriter{ResponseWriter: w}
		next.ServeHTTP(held, r)
		if held.status != 0 {
			refuse(w, held.status, errors.New(PublicReason(held.body.Error)))
		}
	})
}

// failureWriter holds back a failure, and passes on any other answer.
type failureWriter struct {
	http.ResponseWriter
	status int // 0 unless it is a failure
	body   failure
}

func (w *failureWriter) WriteHeader(status int) {
	if status >= http.StatusInternalServerError {
		w.status = status
		return
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *failureWriter) Write(p []byte) (int, error) {
	if w.status == 0 {
		return w.ResponseWriter.Write(p)
	}
	_ = json.Unmarshal(p, &w.body) // any other body gets the general reason
	return len(p), nil
}

// Unwrap lets http.ResponseController flush.
func (w *failureWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
