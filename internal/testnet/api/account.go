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
}

func (h *handler) account(r *http.Request) (AccountAnswer, error) {
	before, err := stm.Query(r.Context(), h.node.Status)
	if err != nil {
		return AccountAnswer{}, err
	}
	account, err := h.node.Account(r.Context(), r.PathValue("address"))
	return AccountAnswer{account, before.Final}, err
}
