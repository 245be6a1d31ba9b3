package api

import (
	"context"
	"net/http"
	"reflect"
)

// Simulation is the answer to POST /simulate.
type Simulation struct {
	Height  uint64 `json:"height"` // of the state that it ran on
	Receipt Result `json:"receipt"`
	Work    int64  `json:"work"`
	Space   int    `json:"space"`

	// Current says that the state is under a minute old, that the node has no pending transaction of the sender,
	// and that the ledger does not call the outcome provisional. Otherwise a failure foretells nothing.
	Current bool `json:"current,omitempty"`
}

func (h *handler) simulateRoute() Route {
	return Route{
		Pattern: "POST /simulate", Summary: "Run a transaction without effect; its signature and nonce are not checked",
		Request: reflect.TypeFor[Signed](), Body: reflect.TypeFor[Simulation](),
		Handler: h.receiving(func(w http.ResponseWriter, r *http.Request, raw []byte) {
			result, err := h.node.Simulate(r.Context(), raw)
			reply(w, http.StatusOK, result, err)
		}),
	}
}

// Simulate asks for a dry run.
func (c *Client) Simulate(ctx context.Context, raw []byte) (s Simulation, err error) {
	err = c.do(ctx, http.MethodPost, "/simulate", raw, &s)
	return s, err
}
