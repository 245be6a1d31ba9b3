package p2p

import (
	"errors"
	"fmt"

	"github.com/synodkit/synod/p2p/table"
)

// ErrStale says that a state value was used which the session had already left: a bug of the caller. It ends the session.
var ErrStale = errors.New("p2p: a stale state value")

// Turn is the right to make a session's next step, once: what the state values that package p2p/protogen generates are made of. It is a plain
// value; the zero Turn is stale. Every step, also one by Session.Send or Session.Recv, makes the turns before it stale.
type Turn struct {
	s    *Session
	step uint64
}

// Turn is the right to make the next step.
func (s *Session) Turn() Turn { return Turn{s, s.steps} }

// Send is Session.Send, and gives the turn that follows.
func (t Turn) Send(m table.Message) (Turn, error) {
	if !t.fresh() {
		return Turn{}, t.stale()
	}
	if err := t.s.Send(m); err != nil {
		return Turn{}, err
	}
	return t.s.Turn(), nil
}

// Ahead is Session.Ahead, and gives the turn that follows.
func (t Turn) Ahead(m table.Message) (Turn, error) {
	if !t.fresh() {
		return Turn{}, t.stale()
	}
	if err := t.s.Ahead(m); err != nil {
		return Turn{}, err
	}
	return t.s.Turn(), nil
}

// Room is Session.Room; false for a turn that was never given.
func (t Turn) Room() bool { return t.s != nil && t.s.Room() }

// Drained is an error, which ends the session, unless all that was sent ahead is answered.
func (t Turn) Drained() error {
	if !t.fresh() {
		return t.stale()
	}
	if n := t.s.Outstanding(); n > 0 {
		return t.s.misuse("%d messages that were sent ahead are not answered", n)
	}
	return nil
}

// Receive is Session.Recv, and gives the turn that follows. Do not call it Recv: code that releases up to v0.8.0 have
// generated calls that name, and must not compile, because it overwrites the answers that it has returned.
func (t Turn) Receive() (table.Message, Turn, error) {
	if !t.fresh() {
		return nil, Turn{}, t.stale()
	}
	m, err := t.s.Recv()
	if err != nil {
		return nil, Turn{}, err
	}
	return m, t.s.Turn(), nil
}

// Misfit ends the session because its table has let a message pass that the code generated from it does not know: the code is older than the table.
func (t Turn) Misfit(m table.Message) error {
	if t.s == nil {
		return ErrStale
	}
	return t.s.misuse("%T is new to the generated code: run go generate", m)
}

// fresh says whether the session stands where the turn was given.
func (t Turn) fresh() bool { return t.s != nil && t.step == t.s.steps }

// stale is the error of a turn that is not fresh.
func (t Turn) stale() error {
	if t.s == nil {
		return fmt.Errorf("%w: it was never given a turn", ErrStale)
	}
	return t.s.misuse("%w: it was left %d steps ago", ErrStale, t.s.steps-t.step)
}
