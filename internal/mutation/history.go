package mutation

import "unsafe"

// trackedMax Vars are tracked; then a History begins anew.
const trackedMax = 1 << 16

// History remembers the previous value of chosen Vars. The zero value is ready.
type History struct {
	last map[unsafe.Pointer]commit // by Var
}

type commit struct{ before, after unsafe.Pointer }

// Track makes h remember the commits to a Var from now on.
func (h *History) Track(source unsafe.Pointer) {
	if _, tracked := h.last[source]; tracked {
		return
	}
	if h.last == nil || len(h.last) == trackedMax {
		h.last = map[unsafe.Pointer]commit{}
	}
	h.last[source] = commit{}
}

// Commit notes that a Var changes from one value to another.
func (h *History) Commit(source, before, after unsafe.Pointer) {
	if _, tracked := h.last[source]; tracked {
		h.last[source] = commit{before, after}
	}
}

// Before returns the value that current has replaced in a Var, or nil if that is unknown.
func (h *History) Before(source, current unsafe.Pointer) unsafe.Pointer {
	if c := h.last[source]; c.after == current {
		return c.before
	}
	return nil
}
