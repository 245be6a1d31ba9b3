package api

import (
	"net/http"

	"github.com/synodkit/synod/stm"
)

// AccountAnswer is the body of /account.
type AccountAnswer struct {
	Account
	// Final is a final height up to which Next is unspent. Behind a load balancer, that of /status may be another node's.
	Final uint64 `json:"final,omitempty"`
	// Origin is as in Status.
	Origin Origin `json:"origin,omitzero"`
}

func (h *handler) account(r *http.Request) (AccountAnswer, error) {
	before, err := stm.Query(r.Context(), h.node.Status)
	if err != nil {
		return AccountAnswer{}, err
	}
	account, err := h.node.Account(r.Context(), r.PathValue("address"))
	return AccountAnswer{account, before.Final, before.Origin}, err
}
