package supervise

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/synodkit/synod/internal/seam"
)

// Supervisor is called by simulations.
type Supervisor interface {
	// Stop is called at each step. An error ends the run, and becomes its result.
	Stop() error
	// Visit is called now and then, on the goroutine that called sim.Run. The run waits for it, however long it takes.
	Visit()
	// Carried is told how many bytes have passed from one node to another.
	Carried(from, to, bytes int)
}

var supervisors struct {
	count       atomic.Int64 // spares other programs the cost of a goroutine's number
	byGoroutine sync.Map
}

// During calls f. Meanwhile s supervises each simulation that the calling goroutine runs.
func During(s Supervisor, f func()) {
	id := seam.GoroutineID()
	outer, nested := supervisors.byGoroutine.Swap(id, s)
	supervisors.count.Add(1)
	defer func() {
		supervisors.count.Add(-1)
		if nested {
			supervisors.byGoroutine.Store(id, outer)
		} else {
			supervisors.byGoroutine.Delete(id)
		}
	}()
	f()
}

// Current returns the supervisor of the calling goroutine, or nil.
func Current() Supervisor {
	if supervisors.count.Load() == 0 {
		return nil
	}
	value, _ := supervisors.byGoroutine.Load(seam.GoroutineID())
	s, _ := value.(Supervisor)
	return s
}

// Of returns the supervisor of a simulation, or nil.
func Of(ctx context.Context) Supervisor {
	if w, ok := seam.From(ctx).(interface{ Supervisor() Supervisor }); ok {
		return w.Supervisor()
	}
	return nil
}

// Carried reports traffic to the supervisor of a simulation, if it has one.
func Carried(ctx context.Context, from, to, bytes int) {
	if s := Of(ctx); s != nil {
		s.Carried(from, to, bytes)
	}
}
