package dashboard

import (
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/synodkit/synod/internal/testnet/api"
)

// policy lets the page load only its own files, and forbids turning strings into markup.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"

func withPolicy(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", policy)
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Referrer-Policy", "strict-origin") // the path holds the secret, and requests go on to the nodes
		w.Header().Set("Cache-Control", "no-store")
		next.ServeHTTP(w, r)
	})
}

// localOnly refuses requests that another machine or another web site has caused.
func localOnly(next http.Handler) http.Handler {
	origins := http.NewCrossOriginProtection()
	return withPolicy(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var reason string
		switch origin := r.Header.Get("Origin"); {
		case !api.IsLoopback(r.RemoteAddr):
			reason = fmt.Sprintf("the client is at %s, want loopback", r.RemoteAddr)
		case !api.IsLoopback(r.Host): // a foreign name that resolves to loopback would count as the same origin
			reason = fmt.Sprintf("Host is %.80q, want localhost or a loopback address", r.Host)
		case origin != "" && origin != "http://"+r.Host || origins.Check(r) != nil:
			reason = fmt.Sprintf("Origin is %.80q, want http://%s", origin, r.Host)
		default:
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusForbidden)
		_ = json.NewEncoder(w).Encode(map[string]string{"error": reason}) // only the client's connection can fail
	}))
}
