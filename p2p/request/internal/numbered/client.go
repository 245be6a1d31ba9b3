package numbered

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// client is the asking end of one stream. A call is open from when it gets a place and a number here,
// until the server's final frame for it arrives.
type client struct {
	kind   Kind
	peer   p2p.PeerID
	lobby  *lobby
	out    *outbox
	ready  stm.Var[bool] // the server has sent Ready
	places stm.Var[places]
	window stm.Var[window]
	heard  stm.Var[time.Time] // when its latest frame arrived
}

// places is the open calls of a client, by number.
type places struct {
	open      persist.Sorted[uint64, *call]
	abandoned persist.Sorted[uint64, *call] // those that have no caller, and are not cancelled yet
	last      uint64                        // the latest number
	used      load                          // by the open calls
	freeing   load                          // by those that are cancelled
}

func newClient(kind Kind, peer p2p.PeerID, l *lobby) *client {
	c := &client{kind: kind, peer: peer, lobby: l}
	c.places.Label("request.places")
	c.window.Init(window{calls: callsMax})
	c.out = newOutbox(c)
	return c
}

// open gives a call a place, and reports false if there is none.
func (c *client) open(tx *stm.Tx, k *call) bool {
	p := c.places.Get(tx)
	p.used = p.used.plus(k.load)
	if !p.used.fits(c.window.Get(tx).calls) {
		return false
	}
	p.last++
	p.open = p.open.Set(p.last, k)
	c.places.Set(tx, p)
	k.state.Set(tx, callState{client: c, number: p.last, opened: env.Time(tx), crowd: p.used.calls})
	c.out.put(tx, p.last, &k.question)
	return true
}

func (c *client) openCalls(tx *stm.Tx) int { return c.places.Get(tx).used.calls }

// written notes that the writer has taken the whole question or a Cancel, so that an answer may follow.
func (c *client) written(tx *stm.Tx, number uint64) {
	k, _ := c.places.Get(tx).open.Get(number)
	if k.written.Get(tx).IsZero() {
		k.written.Set(tx, env.Time(tx))
	}
}

// flushed notes that the server owes some calls their final frames, since the write of a batch has returned.
func (c *client) flushed(ctx context.Context, batch []frame) {
	update(ctx, func(tx *stm.Tx) {
		open := c.places.Get(tx).open
		for _, f := range batch {
			if k, found := open.Get(f.number); found && f.last && k.flushed.Get(tx).IsZero() {
				k.flushed.Set(tx, env.Time(tx))
			}
		}
	})
}

// abandon lets an open call go on without its caller, until its place is needed.
func (c *client) abandon(tx *stm.Tx, number uint64, k *call) {
	p := c.places.Get(tx)
	p.abandoned = p.abandoned.Set(number, k)
	c.places.Set(tx, p)
}

// makeRoom cancels the oldest abandoned calls, until their ends will leave room for what is wanted.
func (c *client) makeRoom(tx *stm.Tx, wanted load) {
	for {
		p := c.places.Get(tx)
		number, k, found := p.abandoned.First()
		if !found || p.used.minus(p.freeing).plus(wanted).fits(c.window.Get(tx).calls) {
			return
		}
		if !k.question.begun(tx) { // the server knows nothing of it
			c.close(tx, k)
			continue
		}
		p.abandoned = p.abandoned.Delete(number)
		p.freeing = p.freeing.plus(k.load)
		c.places.Set(tx, p)
		s := k.state.Get(tx)
		s.cancel = &message{tag: tagCancel}
		k.state.Set(tx, s)
		c.out.remove(tx, number, &k.question)
		c.out.put(tx, number, s.cancel)
	}
}

// close frees the place of an open call, and drops what it has not written yet.
func (c *client) close(tx *stm.Tx, k *call) {
	p, s := c.places.Get(tx), k.state.Get(tx)
	p.open = p.open.Delete(s.number)
	p.abandoned = p.abandoned.Delete(s.number)
	p.used = p.used.minus(k.load)
	c.out.remove(tx, s.number, &k.question)
	if s.cancel != nil {
		p.freeing = p.freeing.minus(k.load)
		c.out.remove(tx, s.number, s.cancel)
	}
	if s.answer != nil { // the other calls of its round keep this one reachable
		k.state.Set(tx, callState{})
	}
	c.places.Set(tx, p)
}

// end fails the open calls, because their stream has ended. Those that have not begun wait for the next.
func (c *client) end(tx *stm.Tx, err error) {
	c.lobby.detach(tx, c)
	for _, k := range c.places.Get(tx).open.All() {
		c.close(tx, k)
		if k.question.begun(tx) || k.finished.Get(tx) {
			k.finish(tx, Outcome{Err: err})
		} else {
			c.lobby.enter(tx, k)
		}
	}
}

// receive takes a frame of the server. Each is progress, since it ends a call or has a whole part.
func (c *client) receive(ctx context.Context, f *frame) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		c.heard.Set(tx, env.Time(tx))
		if f.tag == tagReady {
			return c.begin(tx)
		}
		return c.apply(tx, f)
	})
}

// begin lets calls use the stream. Before Ready, the peer could still refuse it and lose their questions.
func (c *client) begin(tx *stm.Tx) error {
	if c.ready.Get(tx) {
		return breach(p2p.Invalid, "a second Ready")
	}
	c.ready.Set(tx, true)
	c.lobby.attach(tx, c)
	return nil
}

// apply takes a frame about a call.
func (c *client) apply(tx *stm.Tx, f *frame) (err error) {
	k, found := c.places.Get(tx).open.Get(f.number)
	if !found || !k.question.begun(tx) {
		return breach(p2p.Invalid, "a frame for call %d, which is not open", f.number)
	}
	s := k.state.Get(tx)
	switch {
	case f.tag == tagFailure:
		c.settle(tx, k, Outcome{Err: c.failure(f)}, code(f.data[0]) == codeLate)
		return nil
	case f.tag == tagPart:
		s.answer, err = s.answer.with(f)
	case s.answer != nil:
		err = breach(p2p.Invalid, "a second answer to call %d", f.number)
	case k.written.Get(tx).IsZero():
		err = breach(p2p.Invalid, "an answer to call %d, before the end of its question", f.number)
	default:
		s.answer, err = assemble(f, c.kind.AnswerBytes)
	}
	if err != nil {
		return err
	}
	if !s.answer.whole() {
		k.state.Set(tx, s)
		return nil
	}
	c.settle(tx, k, Outcome{answer: s.answer}, false)
	return nil
}

// failure returns the error of a Failure. Only this node's own has a text.
func (c *client) failure(f *frame) error {
	err := c.kind.errorOf(code(f.data[0]))
	if f.text != "" {
		return fmt.Errorf("%w: %s", err, f.text)
	}
	return err
}

// settle ends a call at its final frame, and passes its place on.
func (c *client) settle(tx *stm.Tx, k *call, o Outcome, slowReply bool) {
	p, s, now := c.places.Get(tx), k.state.Get(tx), env.Time(tx)
	oldest, _, _ := p.open.First()
	ended := sample{took: now.Sub(s.opened), crowd: s.crowd, oldest: s.number == oldest, slowReply: slowReply}
	if next := c.window.Get(tx).after(ended, now, c.kind.Within); next != c.window.Get(tx) {
		c.window.Set(tx, next)
	}
	c.close(tx, k)
	k.finish(tx, o)
	c.lobby.admit(tx, c.peer)
}
