package numbered

import (
	"context"

	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/internal/show"
)

// Decoders turn encoded messages into their values, for the report of a simulation.
type Decoders struct {
	Question func([]byte) (any, error)
	Answer   func([]byte) (any, error)
}

// show returns the contents of a question or an answer if a simulation keeps a record, and otherwise "".
func (e *Endpoint) show(ctx context.Context, tag byte, body []byte) string {
	world := seam.From(ctx)
	if world == nil || !world.Recording() {
		return ""
	}
	decode := e.codec.Question
	if tag == tagAnswer {
		decode = e.codec.Answer
	}
	value, err := decode(body)
	if err != nil {
		return show.Bytes(body)
	}
	return show.Value(value)
}
