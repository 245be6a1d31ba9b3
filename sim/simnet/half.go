package simnet

import (
	"time"

	"github.com/synodkit/synod/internal/thin"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// half is one direction of a stream. All that a read or a write of it must know stands in one Var, since each of them changes most of it.
type half struct {
	way  *way
	flow thin.Var[*flow]
}

func newHalf(w *way) *half { return &half{w, stm.NewVar(new(flow)).Label("simnet.stream")} }

// flow is a half at one moment; immutable.
type flow struct {
	segments queue
	off      int // bytes read of the first segment
	used     int // bytes sent and not read: the window
	turn     turn
	last     time.Time // arrival of the last segment
	eof      bool      // the last segment is the end

	sender, receiver *reset // how the stream was ended by force, as each end of this half gets to know it
}

// reset is the forced end of a stream, at one end of it.
type reset struct {
	err *p2p.ResetError
	at  time.Time // of one by the other end: its arrival
}

// put gives f with one more segment that takes delay on the way, never overtaking the one before. Without data it is the end.
func (h *half) put(tx *stm.Tx, f flow, data []byte, delay time.Duration) {
	now := h.way.link.world.now(tx)
	sent := h.way.send(tx, len(data), now)
	f.turn = f.turn.add(len(data), sent, now)
	at := sent.Add(delay)
	if at.Before(f.last) {
		at = f.last
	}
	f.last, f.eof = at, data == nil
	f.used += len(data)
	f.segments = f.segments.push(segment{data, at})
	h.flow.Set(tx, &f)
	h.way.link.world.silent(at)
}

// take reads into p what has arrived: 0 and false if nothing has, 0 and true at the end.
func (h *half) take(tx *stm.Tx, f *flow, p []byte) (n int, ok bool) {
	segments, off := f.segments, f.off
	for n < len(p) && segments.front != nil {
		first := segments.front
		if ok = h.way.link.world.reached(tx, first.at); !ok || first.data == nil {
			break
		}
		k := copy(p[n:], first.data[off:])
		n += k
		if off += k; off == len(first.data) {
			segments, off = segments.pop(), 0
		}
	}
	if n > 0 {
		next := *f
		next.segments, next.off, next.used = segments, off, f.used-n
		h.flow.Set(tx, &next)
	}
	return n, ok
}

// ended says whether the end has arrived, read or not.
func (h *half) ended(tx *stm.Tx, f *flow) bool {
	return f.eof && !h.way.clogged(tx) && h.way.link.world.reached(tx, f.last)
}
