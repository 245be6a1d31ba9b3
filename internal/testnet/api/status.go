package api

import (
	"net/http"

	"github.com/synodkit/synod/stm"
)

func (h *handler) status(r *http.Request) (Status, error) {
	s, err := stm.Query(r.Context(), h.node.Status)
	s.Era, _ = h.node.Era() // a node with a broken store must still show its health
	return s, err
}
