package timeline

import (
	"slices"

	"github.com/synodkit/synod/internal/testnet/api"
)

const (
	heightsMax     = 256
	stepsMax       = 20_000
	heightStepsMax = 1024
)

// history holds steps by height, within the limits. The zero value is empty.
type history struct {
	heights map[uint64]*api.Timeline
	order   []uint64 // by first use, which differs from the height after a rollback
	steps   int
}

func (h *history) open(height uint64) *api.Timeline {
	if h.heights == nil {
		h.heights = map[uint64]*api.Timeline{}
	}
	if h.heights[height] == nil {
		h.heights[height], h.order = new(api.Timeline), append(h.order, height)
	}
	return h.heights[height]
}

func (h *history) add(height uint64, s api.Step) {
	t := h.open(height)
	if len(t.Steps) == heightStepsMax { // keep how a stall began, and how it goes on
		const first, dropped = heightStepsMax / 2, heightStepsMax / 4
		t.Steps, t.Dropped, h.steps = slices.Delete(t.Steps, first, first+dropped), t.Dropped+dropped, h.steps-dropped
	}
	t.Steps, h.steps = append(t.Steps, s), h.steps+1
	for ; h.steps > stepsMax || len(h.order) > heightsMax; h.order = h.order[1:] {
		h.steps -= len(h.heights[h.order[0]].Steps)
		delete(h.heights, h.order[0])
	}
}

// at returns a copy.
func (h *history) at(height uint64) (t api.Timeline) {
	if held := h.heights[height]; held != nil {
		t = *held
	}
	t.Steps = append([]api.Step{}, t.Steps...)
	return t
}
