package registry

import "github.com/synodkit/synod/internal/seam"

// note tells a world that explores what the running step does to h.
func (h *holding) note(action seam.ResourceAction) {
	if h.id == 0 { // it was not acquired in an exploration
		return
	}
	if w := seam.Exploring(); w != nil {
		w.Effect(&seam.Effect{Resource: seam.ResourceEffect{ID: h.id, Action: action}})
	}
}

// noteAwaited tells a world that explores which resources stay open until the task of e has ended: the
// older ones of its scope, and those that stay open for the task that has opened that scope.
func (e *entry) noteAwaited() {
	if e.scope.sim == nil || seam.Exploring() == nil {
		return
	}
	for at := e; at != nil; at = at.scope.parent() {
		if at == &at.scope.self { // a body is in no stack
			continue
		}
		at.scope.mu.Lock()
		for older := at.older; older != nil; older = older.older {
			if older.kind == resource {
				older.more.Load().held.note(seam.ResourceAwaits)
			}
		}
		at.scope.mu.Unlock()
	}
}
