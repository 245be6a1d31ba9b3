package nodeotel

import (
	"sync"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
)

const (
	pendingMax = 1 << 15
	heightsMax = 16
	stepsMax   = 128
)

// history keeps earlier events until the one that completes their span.
type history struct {
	mu             sync.Mutex
	pending, older map[chain.Hash]admission // two generations, which bounds them
	heights        [heightsMax][]step
}

// admission is how a transaction entered the mempool.
type admission struct {
	at    time.Time
	local bool
}

// step is a consensus event.
type step struct {
	at time.Time
	host.Event
}

func (h *history) find(id chain.Hash) (admission, bool) {
	a, ok := h.pending[id]
	if !ok {
		a, ok = h.older[id]
	}
	return a, ok
}

func (h *history) admit(id chain.Hash, a admission) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, known := h.find(id); known {
		return
	}
	if h.pending == nil || len(h.pending) == pendingMax {
		h.older, h.pending = h.pending, map[chain.Hash]admission{}
	}
	h.pending[id] = a
}

func (h *history) takeAdmission(id chain.Hash) (admission, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	a, ok := h.find(id)
	delete(h.pending, id)
	delete(h.older, id)
	return a, ok
}

func (h *history) addStep(s step) {
	h.mu.Lock()
	defer h.mu.Unlock()
	steps := &h.heights[s.Height%heightsMax]
	if len(*steps) > 0 && (*steps)[0].Height != s.Height {
		*steps = nil
	}
	if len(*steps) < stepsMax {
		*steps = append(*steps, s)
	}
}

func (h *history) takeSteps(height uint64) []step {
	h.mu.Lock()
	defer h.mu.Unlock()
	steps := h.heights[height%heightsMax]
	if len(steps) == 0 || steps[0].Height != height {
		return nil
	}
	h.heights[height%heightsMax] = nil
	return steps
}
