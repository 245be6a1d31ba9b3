package anacrolix

import (
	"context"
	"errors"
	"fmt"
	"sync"

	foreign "github.com/anacrolix/stm"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// Errors of a mirror.
var (
	ErrSimulated = errors.New("anacrolix: anacrolix/stm cannot run in a simulation; use stm/compat")
	ErrNil       = errors.New("anacrolix: anacrolix/stm cannot hold a nil interface value; wrap it in a struct")
)

// Direction says which way values are copied.
type Direction int

// The directions of a mirror. With one direction, only the mirror should write the destination.
const (
	ToSynod Direction = iota + 1
	FromSynod
	BothWays // starts with Synod's value
)

// Mirror copies the current value, and then keeps copying changes in a daemon of scope. It copies
// once more when the scope closes. Two values that differ from themselves, as those with a NaN do,
// are compared by their Go syntax.
func Mirror[T comparable](ctx context.Context, scope *registry.Scope, ours *stm.Var[T], theirs *foreign.Var[T], d Direction) error {
	return MirrorFunc(ctx, scope, ours, theirs, d, func(a, b T) bool { return a == b })
}

// MirrorFunc is like Mirror, but detects changes with equal, which must have no side effects.
func MirrorFunc[T any](ctx context.Context, scope *registry.Scope, ours *stm.Var[T], theirs *foreign.Var[T], d Direction, equal func(a, b T) bool) error {
	switch {
	case seam.From(ctx) != nil:
		return ErrSimulated
	case d < ToSynod || d > BothWays:
		return fmt.Errorf("anacrolix: direction is %d, want ToSynod, FromSynod or BothWays", d)
	case ours == nil || theirs == nil || equal == nil:
		return errors.New("anacrolix: a mirror needs two Vars and an equality, got nil")
	}
	m := &mirror[T]{ours: ours, theirs: theirs, direction: d, equal: equal, ourLast: stm.NewVar[*T](nil), theirLast: foreign.NewVar[*T](nil)}
	return scope.Daemon(ctx, "anacrolix mirror", m.run)
}

// mirror keeps the last copied value in both engines, so that each can wait for a difference and
// neither takes a copy for a change.
type mirror[T any] struct {
	ours      *stm.Var[T]
	theirs    *foreign.Var[T]
	ourLast   *stm.Var[*T]
	theirLast *foreign.Var[*T]
	direction Direction
	equal     func(a, b T) bool
	copying   sync.Mutex
}

func (m *mirror[T]) run(ctx context.Context, ready func()) error {
	if err := m.copy(ctx); err != nil {
		return err
	}
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("to synod", m.watchTheirs)
		ready()
		return m.watchOurs(ctx)
	})
	if err != nil {
		return err
	}
	return m.copy(ctx)
}

func (m *mirror[T]) watchOurs(ctx context.Context) (err error) {
	changed := func(tx *stm.Tx) error { tx.Check(m.ourChange(tx) != nil); return nil }
	for err == nil && ctx.Err() == nil && stm.Do(ctx, changed) == nil {
		err = m.copy(ctx)
	}
	return err
}

func (m *mirror[T]) watchTheirs(ctx context.Context) (err error) {
	ended := foreign.NewVar(false)
	defer env.AfterFunc(ctx, func() { foreign.AtomicSet(ended, true) })()
	for err == nil && ctx.Err() == nil {
		foreign.Atomically(foreign.VoidOperation(func(tx *foreign.Tx) { tx.Assert(ended.Get(tx) || m.theirsChanged(tx)) }))
		err = m.copy(ctx)
	}
	return err
}

// ourChange returns Synod's value if it is to be copied, and otherwise nil.
func (m *mirror[T]) ourChange(tx *stm.Tx) *T {
	if m.direction == ToSynod {
		return nil
	}
	return m.change(m.ourLast.Get(tx), m.ours.Get(tx))
}

// theirsChanged takes a panic for a change, which copy then meets outside of the transaction. A
// panic inside would leave the transaction locked, and later writes to the Var would wake nobody.
func (m *mirror[T]) theirsChanged(tx *foreign.Tx) (changed bool) {
	defer func() { changed = recover() != nil || changed }()
	return m.direction != FromSynod && m.change(m.theirLast.Get(tx), m.theirs.Get(tx)) != nil
}

// theirChange returns the foreign value if it is to be copied, and otherwise nil.
func (m *mirror[T]) theirChange() (*T, error) {
	last := foreign.AtomicGet(m.theirLast)
	if m.direction == FromSynod || m.direction == BothWays && last == nil {
		return nil, nil
	}
	v, ok := m.theirValue()
	if !ok {
		return nil, ErrNil
	}
	return m.change(last, v), nil
}

// theirValue returns false for a nil interface value, which anacrolix/stm stores but cannot read.
func (m *mirror[T]) theirValue() (v T, ok bool) {
	defer func() { ok = recover() == nil }()
	return foreign.AtomicGet(m.theirs), true
}

func (m *mirror[T]) change(last *T, v T) *T {
	if last != nil && m.same(*last, v) {
		return nil
	}
	return &v
}

func (m *mirror[T]) same(a, b T) bool {
	return m.equal(a, b) || !m.equal(a, a) && !m.equal(b, b) && fmt.Sprintf("%#v", a) == fmt.Sprintf("%#v", b)
}

// copy passes on one change, Synod's if both sides have one.
func (m *mirror[T]) copy(ctx context.Context) error {
	m.copying.Lock()
	defer m.copying.Unlock()
	in, err := m.theirChange()
	if err != nil {
		return err
	}
	out := stm.Peek(ctx, func(tx *stm.Tx) *T {
		out := m.ourChange(tx)
		if out != nil {
			m.ourLast.Set(tx, out)
		} else if in != nil {
			m.ours.Set(tx, *in)
			m.ourLast.Set(tx, in)
		}
		return out
	})
	switch {
	case out != nil && any(*out) == nil:
		return ErrNil
	case out != nil:
		foreign.Atomically(foreign.VoidOperation(func(tx *foreign.Tx) {
			m.theirs.Set(tx, *out)
			m.theirLast.Set(tx, out)
		}))
	case in != nil:
		foreign.AtomicSet(m.theirLast, in)
	}
	return nil
}
