package rpc

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/gorilla/websocket"
	"github.com/rs/cors"
)

// withCORS lets pages of the given origins read answers. Browsers apply no CORS to websockets, so it
// refuses those of other foreign pages itself.
func withCORS(origins []string, next http.Handler) http.Handler {
	allowed := func(*http.Request) bool { return false }
	if len(origins) > 0 { // the library takes an empty list for all origins
		policy := cors.New(cors.Options{
			AllowedOrigins: origins, AllowedHeaders: []string{"Origin", "Accept", "Content-Type", "X-Requested-With", "X-Server-Time"},
		})
		next, allowed = policy.Handler(next), policy.OriginAllowed
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		origin := r.Header.Get("Origin")
		if _, host, _ := strings.Cut(origin, "://"); origin != "" && websocket.IsWebSocketUpgrade(r) && !strings.EqualFold(host, r.Host) && !allowed(r) {
			refuse(w, http.StatusForbidden, fmt.Errorf("abci: origin %.100q is not among the node's CORS origins", origin))
			return
		}
		next.ServeHTTP(w, r)
	})
}
