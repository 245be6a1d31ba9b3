package services

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/service"
)

// command is a client's command, and what the client has been told about it.
type command struct {
	id        int
	value     any
	digest    digest
	padding   int
	premature bool
	uncertain bool  // a call has ended with ErrUncertain
	refusal   error // it must never be applied
}

// entry is a command as the first member has applied it.
type entry struct {
	index   uint64
	id      int
	version uint64
	now     time.Time
	result  digest
	state   *digest // after it
}

// read is the answer to a linearizable query.
type read struct {
	by    string
	floor uint64 // history.floor at its start
	state digest
}

// history is the one sequence of commands that all members of a cluster must apply.
type history struct {
	entries []entry       // by index; a command that no machine has seen leaves a gap
	applied map[int]entry // by command
	first   *digest       // the state before the entries; nil until a member has shown it
	from    *backup       // or nil
	floor   uint64        // the highest index that a client has seen
	version uint64        // the highest that a member has activated
	doubted []read        // that have matched no state yet
	heights [][2]uint64   // samples of a height and the index there
	peak    int           // the size of the largest state
}

func newHistory(from *backup, version uint64) *history {
	return &history{applied: map[int]entry{}, from: from, version: version}
}

func (h *history) last() uint64 {
	if len(h.entries) == 0 {
		return 0
	}
	return h.entries[len(h.entries)-1].index
}

// after returns the position of the first entry above an index.
func (h *history) after(index uint64) int {
	i, _ := slices.BinarySearchFunc(h.entries, index+1, func(e entry, index uint64) int { return cmp.Compare(e.index, index) })
	return i
}

// stateAt returns the state after an index, or nil if it is not known yet.
func (h *history) stateAt(index uint64) *digest {
	if i := h.after(index); i > 0 {
		return h.entries[i-1].state
	}
	return h.first
}

// judgeState compares the state that a member has after an index.
func (w *world) judgeState(m *member, index uint64, state digest) {
	h := m.cluster.history
	if h.first == nil && len(h.entries) == 0 {
		h.first, h.peak = &state, state.Bytes
		if h.from != nil {
			w.judgeRestored(m, index, state)
		}
	}
	if want := h.stateAt(index); *want != state {
		w.violate("equal state", "after command %d, %s has the state %v, and the first member there had %v", index, m, state, *want)
	}
}

// judgeEntry records or compares a command that a member has applied.
func (w *world) judgeEntry(m *member, e entry, seen digest) {
	h := m.cluster.history
	if e.id >= len(w.commands) || w.commands[e.id].digest != seen {
		w.violate("commands arrive whole", "at index %d, %s has applied a command that differs from the client's", e.index, m)
		return
	}
	if e.index <= h.last() {
		first := h.entries[max(h.after(e.index), 1)-1]
		if first.index != e.index || first.id != e.id || first.version != e.version || !first.now.Equal(e.now) || first.result != e.result {
			w.violate("equal history", "%s has applied %s, and another member %s", m, e, first)
		} else if e.state != nil {
			w.judgeState(m, e.index, *e.state)
		}
		return
	}
	c := w.commands[e.id]
	if earlier, again := h.applied[e.id]; again {
		w.violate("exactly once", "%s has applied command %d at the indexes %d and %d", m, e.id, earlier.index, e.index)
	} else if c.refusal != nil {
		w.violate("exactly once", "%s has applied command %d, which had failed for certain: %v", m, e.id, c.refusal)
	} else if c.uncertain {
		w.Reach(pathUncertain)
	}
	w.judgeTime(h, e)
	w.judgeVersion(m.cluster, e.version)
	h.entries, h.applied[e.id], h.peak = append(h.entries, e), e, max(h.peak, e.state.Bytes)
}

func (w *world) judgeTime(h *history, e entry) {
	if n := len(h.entries); n > 0 && (e.now.Before(h.entries[n-1].now) || e.version < h.entries[n-1].version) {
		w.violate("agreed time", "%s follows %s", e, h.entries[n-1])
	}
}

// judgeVersion takes a version that a member has activated.
func (w *world) judgeVersion(c *cluster, version uint64) {
	if version <= c.version {
		return
	}
	c.version = version
	w.Reach(pathActivated)
	w.logf("version %d is active", version)
	if behind := those(c.members, func(m *member) bool { return m.version < version }); len(behind) > 0 {
		w.violate("activation", "version %d is active, and %v do not support it", version, behind)
	}
}

// judgeAnswer takes what a call has returned, and reports whether the cluster has answered it.
func (w *world) judgeAnswer(c *command, result any, err error) bool {
	e, applied := w.applied[c.id]
	rejected := errors.Is(err, service.ErrRejected)
	switch {
	case errors.Is(err, service.ErrUncertain):
		c.uncertain = true
		return false
	case applied && (err == nil || rejected && !c.premature):
		w.floor = max(w.floor, e.index)
		if outcome(result, err) != e.result {
			w.violate("results", "command %d has returned %+v and %v, which Apply has not at index %d", c.id, result, err, e.index)
		}
		return true
	case err == nil:
		w.violate("nothing is lost", "command %d is acknowledged, and no member has applied it", c.id)
	case rejected && c.premature:
		return true
	case rejected || errors.Is(err, service.ErrKeyReused) || errors.Is(err, service.ErrResult) || errors.Is(err, service.ErrInvalid):
		w.violate("results", "command %d has failed: %v", c.id, err)
	case errors.Is(err, service.ErrOverloaded):
		w.Reach(pathOverloaded)
	case errors.Is(err, service.ErrNoSpace):
		w.Reach(pathNoSpace)
	}
	return false
}

// judgeRefusal takes the error with which a client has given a command up.
func (w *world) judgeRefusal(c *command, err error) {
	if c.uncertain {
		return
	}
	c.refusal = err
	if e, applied := w.applied[c.id]; applied {
		w.violate("exactly once", "command %d was applied at index %d, and has failed for certain: %v", c.id, e.index, err)
	}
}

// noteRead takes an answer. A query can see a state just before it is recorded.
func (h *history) noteRead(r read) {
	if index, ok := h.explain(r); ok {
		h.floor = max(h.floor, index)
	} else {
		h.doubted = append(h.doubted, r)
	}
}

// explain returns the lowest index that a read may have seen.
func (h *history) explain(r read) (index uint64, ok bool) {
	if state := h.stateAt(r.floor); state != nil && *state == r.state {
		return r.floor, true
	}
	for _, e := range h.entries[h.after(r.floor):] {
		if *e.state == r.state {
			return e.index, true
		}
	}
	return 0, false
}

func (w *world) judgeReads() {
	for _, r := range w.doubted {
		if _, ok := w.explain(r); ok {
			continue
		}
		if index, stale := w.explain(read{state: r.state}); stale {
			w.violate("reads are fresh", "%s has read the state of index %d after a client had seen index %d", r.by, index, r.floor)
		}
		w.violate("reads are fresh", "%s has read the state %v, which no command has led to", r.by, r.state)
	}
	w.doubted = nil
}

func (e entry) String() string {
	return fmt.Sprintf("command %d at index %d, version %d and time %s with the result %v", e.id, e.index, e.version, e.now.Format(time.RFC3339Nano), e.result)
}
