package gate

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
)

// ErrNever is what waiting for more than there will ever be fails with.
var ErrNever = errors.New("gate: more than there will ever be")

// Semaphore is a number of permits, given to those who come in the order in which they come.
type Semaphore struct {
	firstSize int
	size      *stm.Var[int]
	free      *stm.Var[int] // negative while more are held than a smaller size allows
	line      *prop.Line
}

// NewSemaphore makes a semaphore of size permits.
func NewSemaphore(size int) *Semaphore {
	checkSize(size)
	return &Semaphore{
		firstSize: size,
		size:      stm.NewVar(size).Label("semaphore.size"),
		free:      stm.NewVar(size).Label("semaphore.free"),
		line:      prop.NewLine("semaphore"),
	}
}

func checkSize(size int) {
	if size < 1 {
		panic("gate: a semaphore without permits")
	}
}

// Resize changes the number of permits. A smaller semaphore takes no permit away from its holder, and grants none
// until enough have been given back. A caller that wants more than the new size gets [ErrNever] when its turn comes.
func (s *Semaphore) Resize(tx *stm.Tx, size int) {
	checkSize(size)
	if old := s.size.Get(tx); size != old {
		s.size.Set(tx, size)
		s.free.Set(tx, s.free.Get(tx)+(size-old))
	}
}

// Label names the semaphore's Vars for dumps and traces, and returns the semaphore, which nobody uses yet.
func (s *Semaphore) Label(name string) *Semaphore {
	s.size.Label(name + ".size")
	s.free.Label(name + ".free")
	s.line.Label(name)
	return s
}

// Props is the semaphore's contract, with the size that NewSemaphore was given.
func (s *Semaphore) Props() prop.Props {
	return prop.Props{Order: prop.FIFO, Capacity: s.firstSize, Full: prop.Waits, Fair: true}
}

// Acquire takes n permits, and waits for them in line. With an error it has taken none. Zero permits are granted at
// once, whoever waits.
func (s *Semaphore) Acquire(ctx context.Context, n int) error {
	if s.check(n); n > s.firstSize && n > s.size.Load(ctx) { // the first test spares most calls a step of a simulation
		return ErrNever
	}
	if n == 0 {
		return nil
	}
	_, err := prop.InLine(ctx, s.line, func(tx *stm.Tx) (none struct{}, err error) {
		switch {
		case s.take(tx, n):
			return none, nil
		case n > s.size.Get(tx): // or it would hold up the line for ever
			return none, ErrNever
		}
		return none, stm.ErrRetry
	})
	return err
}

// TryAcquire takes n permits if they are free and nobody waits. It always grants zero permits.
//
// A transaction that waits for it runs at every release and never succeeds while others wait in Acquire, so let all
// takers wait in [prop.InLine], as the examples do. Only takers that wait for the same things may share a line.
func (s *Semaphore) TryAcquire(tx *stm.Tx, n int) bool {
	s.check(n)
	return n == 0 || s.line.Empty(tx) && s.take(tx, n)
}

func (s *Semaphore) take(tx *stm.Tx, n int) bool {
	free := s.free.Get(tx)
	if free < n {
		return false
	}
	s.free.Set(tx, free-n)
	return true
}

// Release gives n permits back.
func (s *Semaphore) Release(tx *stm.Tx, n int) {
	if s.check(n); n == 0 {
		return
	}
	free := s.free.Get(tx)
	if n > s.size.Get(tx)-free {
		panic("gate: released more permits than were acquired")
	}
	s.free.Set(tx, free+n)
}

// With runs f with n permits.
func (s *Semaphore) With(ctx context.Context, n int, f func(ctx context.Context) error) error {
	if err := s.Acquire(ctx, n); err != nil {
		return err
	}
	defer surely(ctx, func(tx *stm.Tx) { s.Release(tx, n) })
	return f(ctx)
}

// Free is how many permits nobody has.
func (s *Semaphore) Free(tx *stm.Tx) int { return max(s.free.Get(tx), 0) }

func (s *Semaphore) check(n int) {
	if n < 0 {
		panic(fmt.Sprintf("gate: %d permits, the minimum is 0", n))
	}
}

// surely commits f, which never waits, also after the end of ctx.
func surely(ctx context.Context, f func(tx *stm.Tx)) {
	_ = stm.Do(ctx, func(tx *stm.Tx) error { f(tx); return nil })
}
