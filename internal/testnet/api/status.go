package api

import (
	"net/http"

	"github.com/synodkit/synod/stm"
)

// EraReader is a [Node] that knows Status.Era. That is in its store, which a transaction cannot read.
type EraReader interface {
	Era() (uint64, error)
}

func (h *handler) status(r *http.Request) (Status, error) {
	s, err := stm.Query(r.Context(), h.node.Status)
	if node, ok := h.node.(EraReader); ok {
		s.Era, _ = node.Era() // a node with a broken store must still show its health
	}
	return s, err
}
