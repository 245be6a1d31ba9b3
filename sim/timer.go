package sim

import (
	"container/heap"
	"math"
	"time"

	"github.com/synodkit/synod/internal/seam"
)

// timer is an instant at which a token is fired or a task is started. Timers of one instant all become ready together,
// so their order is a choice of the scheduler.
type timer struct {
	at    time.Duration
	set   time.Duration // when
	num   int64
	token *seam.Token
	fire  func()
	task  *Task // of fire
	held  *Task // to be released; see SlowTasks
	place int   // in the heap, or -1

	beside bool // an observer's
}

// never stands for all instants beyond the range of virtual time. Such timers do not fire.
const never time.Duration = math.MaxInt64

// later returns t+d for a d that is not negative, or never if that overflows.
func later(t, d time.Duration) time.Duration {
	if t+d < t {
		return never
	}
	return t + d
}

// timerWithin reports whether time can move on, and by at most d.
func (e *engine) timerWithin(d time.Duration) bool {
	return len(e.timers) > e.asideTimers && e.timers[0].at-e.now <= d
}

// timers is a heap. What it is ordered by stands in it, so that ordering it does not look at the timers themselves.
type timers []entry

type entry struct {
	at  time.Duration
	num int64
	*timer
}

func (h timers) Len() int { return len(h) }
func (h timers) Less(i, j int) bool {
	return h[i].at < h[j].at || h[i].at == h[j].at && h[i].num < h[j].num
}

func (h timers) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].place, h[j].place = i, j
}

// Push is for container/heap.
func (h *timers) Push(x any) {
	t := x.(*timer)
	t.place = len(*h)
	*h = append(*h, entry{t.at, t.num, t})
}

// Pop is for container/heap.
func (h *timers) Pop() any {
	old := *h
	t := old[len(old)-1].timer
	old[len(old)-1] = entry{}
	*h = old[:len(old)-1]
	t.place = -1
	return t
}

// drop takes t out, if it is still there.
func (h *timers) drop(t *timer) bool {
	if t.place < 0 {
		return false
	}
	heap.Remove(h, t.place)
	return true
}

// drop takes t out, if it is still there.
func (e *engine) drop(t *timer) {
	if e.timers.drop(t) && t.beside {
		e.asideTimers--
	}
}

// rouse ends t's wait at an instant, and not at another that was set before.
func (e *engine) rouse(t *Task, at time.Duration) {
	e.disarm(t)
	t.alarm = timer{at: at, token: t.token, beside: t.beside}
	e.add(&t.alarm)
}

// disarm takes out what would end t's wait.
func (e *engine) disarm(t *Task) {
	if t.alarm.token != nil {
		e.drop(&t.alarm)
		t.alarm.token = nil
	}
}

// Silent says, in a transaction's body, that what it writes is no news to anybody who waits for it before an instant of virtual time: a message is on its way.
// They are woken then, and spared a look that finds nothing.
func (e *engine) Silent(until time.Time) { e.silent, e.heard = !e.alone, sinceEpoch(until) }

// postponed reports whether the wait of tok goes on until there is news for it.
func (e *engine) postponed(tok *seam.Token) bool {
	t, ok := tok.Task.(*Task)
	if !ok || t.token != tok || t.beside || e.heard <= e.now {
		return false
	}
	if t.alarm.token == nil || e.heard < t.alarm.at {
		e.rouse(t, e.heard)
	}
	return true
}

func (e *engine) add(t *timer) *timer {
	if t.at == never {
		t.place = -1
		return t
	}
	if t.beside {
		e.asideTimers++
	}
	e.lastTime++
	t.num, t.set, t.at = e.lastTime, e.now, max(t.at, e.now)
	e.finder.timerSet(t, e.now)
	heap.Push(&e.timers, t)
	return t
}

// After runs fire as a task of its own when d has passed.
func (e *engine) After(d time.Duration, fire func()) (stop func() bool) {
	e.check()
	e.refuseBeside("set a timer")
	t := &timer{at: e.truth(later(e.local(e.now), max(d, 0)))}
	t.task = e.child(e.cur, "timer", func() { e.goOff(t) })
	t.task.own, t.fire = true, fire
	e.add(t)
	return func() bool { return e.stop(t) }
}

// stop reports whether it kept t's function from running. Under a scheduler of the caller's, a task that is ready
// already does nothing then: that no task is kept from running is what exploration relies on.
func (e *engine) stop(t *timer) bool {
	e.touch(t.task.id)
	if t.fire == nil {
		return false
	}
	t.fire = nil
	// A timer that is out of the heap has a live task, unless it is never due or its machine has crashed.
	if !e.timers.drop(t) && e.sched == nil && t.task.resume == nil && t.task.age > 0 && !t.task.done {
		e.ended(t.task)
	}
	return true
}

// goOff is t's task.
func (e *engine) goOff(t *timer) {
	e.touch(t.task.id)
	if fire := t.fire; fire != nil {
		t.fire = nil
		e.outside(fire)
	}
}

// advance moves time to the next instant at which something happens. False: nothing ever will.
func (e *engine) advance() bool {
	if len(e.timers) == e.asideTimers { // observers alone wait for time
		return false
	}
	if err := e.checkTime(e.timers[0].at); err != nil {
		e.fail(err)
		return false
	}
	e.reruns.forget()
	e.now = e.timers[0].at
	e.instant = 0
	e.moves++
	e.hash.mix(tagTime, uint64(e.now))
	for len(e.timers) > 0 && e.timers[0].at == e.now {
		t := heap.Pop(&e.timers).(*timer)
		if t.beside {
			e.asideTimers--
		}
		switch {
		case t.token != nil:
			e.Unpark(t.token)
		case t.held != nil:
			e.release(t.held)
		default:
			e.begin(t.task)
		}
	}
	e.finder.endInstant(e)
	return true
}
