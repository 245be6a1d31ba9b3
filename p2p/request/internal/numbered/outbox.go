package numbered

import (
	"cmp"
	"context"
	"runtime"

	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// message is what one side has to send about a call, in one frame or several.
type message struct {
	tag   byte
	bits  uint64 // are added to the number in its frames
	body  []byte
	text  string       // see frame
	taken stm.Var[int] // how many of its frames the writer has taken
}

// init spares the writes of taken an allocation each. It also lets a simulation's report follow a call from
// task to task. The report knows this name, and passes work on between the tasks that write the Var.
func (m *message) init(ctx context.Context) {
	m.taken.Init(0)
	if seam.From(ctx) != nil {
		m.taken.Label("request.call")
	}
}

// claim makes the running task the first of those.
func (m *message) claim(tx *stm.Tx) { m.taken.Set(tx, 0) }

// begun reports whether any of the message may have been written.
func (m *message) begun(tx *stm.Tx) bool { return m.taken.Get(tx) > 0 }

func (m *message) frames() int { return max(1, (len(m.body)+partBytes-1)/partBytes) }

// frame returns the frame with index i.
func (m *message) frame(number uint64, i int) frame {
	data := m.body[i*partBytes : min((i+1)*partBytes, len(m.body))]
	last := i == m.frames()-1
	number |= m.bits
	if i > 0 {
		return frame{tag: tagPart, number: number, data: data, last: last}
	}
	return frame{tag: m.tag, number: number, size: len(m.body), data: data, text: m.text, last: last}
}

// turn orders an outbox. Shorter messages go first, so that none waits for a long one. Those of one
// length go one after the other, since sharing a slow link would make them all late. Every other write
// begins with the oldest call's message instead, or short ones that fill the link would starve it.
// Postponed messages come last, and begin one write in postponedEvery for the same reason.
type turn struct {
	postponed bool
	frames    int
	number    uint64
}

const postponedEvery = 8

func (t turn) compare(other turn) int {
	switch {
	case t.postponed && !other.postponed:
		return 1
	case other.postponed && !t.postponed:
		return -1
	}
	return cmp.Or(cmp.Compare(t.frames, other.frames), cmp.Compare(t.number, other.number))
}

// sender is the client or the server that fills an outbox.
type sender interface {
	openCalls(tx *stm.Tx) int
	written(tx *stm.Tx, number uint64) // is called when the writer takes the last frame of a message
}

// outbox has the messages that one end of a stream has still to write, at most one for each call.
type outbox struct {
	sender  sender
	waiting *stm.Var[persist.Sorted[turn, *message]]
}

func newOutbox(s sender) *outbox {
	return &outbox{s, stm.NewVar(persist.NewSorted[turn, *message](turn.compare)).Label("request.outbox")}
}

func (o *outbox) put(tx *stm.Tx, number uint64, m *message) {
	o.waiting.Set(tx, o.waiting.Get(tx).Set(turn{false, m.frames(), number}, m))
}

// postpone lets the other messages go before one that waits.
func (o *outbox) postpone(tx *stm.Tx, number uint64, m *message) {
	o.remove(tx, number, m)
	o.waiting.Set(tx, o.waiting.Get(tx).Set(turn{true, m.frames(), number}, m))
}

// remove drops what is left of a message.
func (o *outbox) remove(tx *stm.Tx, number uint64, m *message) {
	if m.taken.Get(tx) < m.frames() {
		o.waiting.Set(tx, o.waiting.Get(tx).Delete(turn{false, m.frames(), number}).Delete(turn{true, m.frames(), number}))
	}
}

// drain passes the waiting frames to write, in batches, until that fails or ctx ends. It takes none
// once gone returns an error, so that questions can wait for another stream.
func (o *outbox) drain(ctx context.Context, gone func(*stm.Tx) error, write func([]frame) error) error {
	var batch []frame
	yielded, writes := false, 0
	take := func(tx *stm.Tx) ([]frame, error) {
		waiting := o.waiting.Get(tx).Len()
		if waiting == 0 {
			return nil, stm.ErrRetry
		}
		if !yielded && waiting < o.sender.openCalls(tx) {
			return batch, nil
		}
		return o.take(tx, batch, writes), gone(tx)
	}
	for ctx.Err() == nil {
		taken, err := stm.Atomically(ctx, take)
		if err != nil {
			return err
		}
		yielded = len(taken) == 0
		if yielded {
			// Go runs a woken task next, so each message would get a write of its own, although
			// the tasks of other calls are about to add theirs.
			runtime.Gosched()
			continue
		}
		if err := write(taken); err != nil {
			return err
		}
		clear(taken) // an idle stream keeps no message alive
		batch, writes = taken[:0], (writes+1)%postponedEvery
	}
	return ctx.Err()
}

// take appends as many frames as fill one write. A session buffers that much until its Flush.
func (o *outbox) take(tx *stm.Tx, batch []frame, writes int) []frame {
	for room := lengthBytes + headBytes + partBytes; o.waiting.Get(tx).Len() > 0; {
		waiting := o.waiting.Get(tx) // written may have added a message
		next, m, _ := waiting.First()
		if len(batch) == 0 {
			next, m = firstOf(waiting, writes)
		}
		taken := m.taken.Get(tx)
		f := m.frame(next.number, taken)
		room -= lengthBytes + headBytes + len(f.data)
		if room < 0 {
			break
		}
		batch = append(batch, f)
		m.taken.Set(tx, taken+1)
		if f.last {
			o.waiting.Set(tx, waiting.Delete(next))
			o.sender.written(tx, next.number)
		}
	}
	return batch
}

// firstOf returns the message with which a write begins, if so many have gone before.
func firstOf(waiting persist.Sorted[turn, *message], writes int) (turn, *message) {
	first, m, _ := waiting.First()
	if writes%postponedEvery == postponedEvery-1 {
		if oldest, m := oldestOf(waiting, true); m != nil {
			return oldest, m
		}
	}
	if writes%2 == 1 {
		return oldestOf(waiting, first.postponed)
	}
	return first, m
}

// oldestOf returns the message with the lowest number, among the postponed ones or the others, or nil.
func oldestOf(waiting persist.Sorted[turn, *message], postponed bool) (oldest turn, m *message) {
	for t, other := range waiting.From(turn{postponed: postponed}) {
		if t.postponed != postponed {
			break
		}
		if m == nil || t.number < oldest.number {
			oldest, m = t, other
		}
	}
	return oldest, m
}
