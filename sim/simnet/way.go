package simnet

import (
	"sync/atomic"
	"time"

	"github.com/synodkit/synod/internal/thin"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// way is one direction of a link.
type way struct {
	link     *Link
	dir      int // in health.clogs
	line     *line
	from, to p2p.PeerID    // "" on a link outside of a Net
	sent     *atomic.Int64 // the sender's byte count; nil outside of a Net
}

// health is how a link fares; immutable, and nil while all is well.
type health struct {
	down  bool
	clogs [2]clog // of both directions

	throttles [2]*line // see Net.Throttle; nil if there is none

	afterWrite [2]func(*stm.Tx) // see Net.LoseNext
}

// clog is whether nothing gets through, and since when.
type clog struct {
	on    bool
	since time.Time
}

func (w *way) clogged(tx *stm.Tx) bool {
	h := w.link.health.Get(tx)
	return h != nil && h.clogs[w.dir].on
}

func (w *way) set(tx *stm.Tx, on bool, now time.Time) {
	if w.clogged(tx) != on {
		w.link.change(tx, func(h *health) {
			if c, idle := h.clogs[w.dir], w.link.cfg.IdleTimeout; c.on && idle > 0 && !now.Before(c.since.Add(idle)) {
				h.down = true // the end of a clog does not bring back a connection that has timed out
			}
			h.clogs[w.dir] = clog{on, now}
		})
	}
}

// line is what sends segments one after the other: of a direction of a link, or of a node.
type line struct {
	bytesPerSecond int // 0 is unbounded
	free           thin.Var[time.Time]
}

func newLine(bytesPerSecond int) *line {
	return &line{bytesPerSecond, stm.NewVar(time.Time{}).Label("simnet.line")}
}

// turnBytes is what a stream puts on a line with a bound before the others have their turn: so nobody waits for more than that of each other stream.
const turnBytes = 16 << 10

// takes is how long the line needs for n bytes.
func (l *line) takes(n int) time.Duration {
	return time.Duration(n) * time.Second / time.Duration(l.bytesPerSecond)
}

// send puts n bytes on the line and gives the instant at which they have left.
func (l *line) send(tx *stm.Tx, n int, now time.Time) time.Time {
	if l.bytesPerSecond <= 0 {
		return now
	}
	sent := l.free.Get(tx)
	if sent.Before(now) {
		sent = now
	}
	sent = sent.Add(l.takes(n))
	l.free.Set(tx, sent)
	return sent
}

// turn is what a stream has on a line.
type turn struct {
	bytes int
	sent  time.Time // when the last of them has left
}

// fits is how much of n bytes a stream may put on the line now; if nothing, its turn is waited for.
func (l *line) fits(tx *stm.Tx, t turn, n int, w *world) int {
	if l.bytesPerSecond <= 0 {
		return n
	}
	if t.bytes > 0 && w.reached(tx, t.sent) {
		t.bytes = 0
	}
	return min(n, turnBytes-t.bytes)
}

// add is the turn after n more bytes, which leave at an instant.
func (t turn) add(n int, sent, now time.Time) turn {
	if !t.sent.After(now) {
		t.bytes = 0
	}
	return turn{t.bytes + n, sent}
}
