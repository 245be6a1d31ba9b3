package replica

import (
	"net/http"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/stm"
)

func bansRoute(scores *peers.Ledger) api.Route {
	return api.JSON("GET /peers/bans", "Banned peers and IP prefixes", func(r *http.Request) ([]peers.Ban, error) {
		return stm.Query(r.Context(), scores.Bans)
	})
}

// liftRoute uses DELETE, which no web page of another origin may send.
func liftRoute(scores *peers.Ledger) api.Route {
	return api.JSON("DELETE /peers/bans/{target...}", "Lift a ban, and list the others", func(r *http.Request) ([]peers.Ban, error) {
		if target := r.PathValue("target"); !scores.Lift(r.Context(), target) {
			return nil, api.NotFound("%.80q is not banned", target)
		}
		return stm.Query(r.Context(), scores.Bans)
	})
}
