package replica

import (
	"cmp"
	"errors"
	"net/http"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/stm"
)

// startWait is how long a request waits for a node that is starting. It is below a client's timeout.
const startWait = 10 * time.Second

var errStarting = errors.New("the node is starting: state sync or the replay of its store is under way")

// serveHTTP also answers before the node runs, so that a supervisor does not kill it during a long
// state sync. Probes are answered at once. Other requests wait, since most starts are short.
func (r *Replica) serveHTTP(p *port, w http.ResponseWriter, req *http.Request) {
	until := env.Now(req.Context()).Add(startWait)
	probe := api.IsProbe(req.URL.Path)
	routes, _ := stm.Query(req.Context(), func(tx *stm.Tx) http.Handler { // nil if the request has ended
		routes := p.routes.Get(tx)
		tx.Check(routes != nil || probe || env.Reached(tx, until))
		return routes
	})
	switch {
	case routes != nil:
		routes.ServeHTTP(w, req)
	case req.URL.Path == "/health":
		r.healthRoute().Handler(w, req)
	case req.URL.Path == "/conditions" && !p.public:
		r.conditionsRoute().Handler(w, req)
	case req.URL.Path == "/metrics" && !p.public:
		r.metrics.handler.ServeHTTP(w, req)
	default:
		api.Unavailable(w, cmp.Or(stm.Do(req.Context(), r.health.Ready), errStarting))
	}
}
