package stm

import (
	"fmt"
	"reflect"
	"unsafe"

	"github.com/synodkit/synod/internal/mutation"
	"github.com/synodkit/synod/internal/seam"
)

// inPlaceCheck finds a body that changes a value which it has read. Such a body runs once more and
// panics at the Get of that value. So no other Get has to record its line, and a Var that the body
// itself has made, which the rerun does not meet again, raises no alarm.
//
// An append in place changes no value while its Var has a single writer, so it is not reported as
// such: see overtaken for a simulation, and endTrial for debug mode.
type inPlaceCheck struct {
	watch    *mutation.Watch // nil unless this attempt is watched
	outdated bool            // this attempt got an earlier value, and must not commit
	found    *core           // the Var whose value the previous attempt has changed
	appended bool            // it did so by an append
	setAt    string          // where it set the Var, if known
	pointer  unsafe.Pointer  // room for a pointer-shaped value, which saves an allocation
}

// watchingWorld is a simulation that can ask for the check.
type watchingWorld interface{ ReadWatch() *mutation.Watch }

// beginIn prepares a simulated attempt, and reports whether its reads must go through checkRead.
func (k *inPlaceCheck) beginIn(w seam.World) bool {
	if k.found != nil {
		return true
	}
	if world, ok := w.(watchingWorld); ok {
		k.watch = world.ReadWatch()
	}
	if k.watch == nil {
		return false
	}
	k.watch.Reset()
	return true
}

// endIn ends a simulated attempt, and reports whether it must run again. Otherwise it commits writes.
func (k *inPlaceCheck) endIn(writes []write) (rerun bool) {
	attempt := *k
	*k = inPlaceCheck{}
	if attempt.watch == nil {
		return false
	}
	history := &attempt.watch.History
	for _, source := range attempt.watch.Appended() {
		history.Track(source)
	}
	k.found = (*core)(attempt.watch.Written())
	if k.found != nil || attempt.outdated {
		k.appended = attempt.outdated
		return true
	}
	for i := range writes {
		_, before := writes[i].c.value()
		history.Commit(unsafe.Pointer(writes[i].c), before, writes[i].p)
	}
	return false
}

// overtaken returns the value of c for a simulated attempt that overlaps the commit of current. If
// bodies append to c in place, that is the earlier value, as it could be in production. A second
// append then really overwrites a part of current, which is watched.
func (k *inPlaceCheck) overtaken(c *core, current unsafe.Pointer) unsafe.Pointer {
	if k.watch == nil {
		return current
	}
	before := k.watch.History.Before(unsafe.Pointer(c), current)
	if before == nil {
		return current
	}
	k.outdated = true
	return before
}

// endTrial ends a trial in debug mode, which cannot tell which transactions could overlap. It objects
// to an append in place by a second goroutine, or by a body that fails and so cannot undo it.
func (k *inPlaceCheck) endTrial(x *extraTx, outputs []any, failed bool) {
	watch := k.watch
	*k = inPlaceCheck{found: (*core)(watch.Written())}
	if k.found != nil {
		return
	}
	if len(x.d.appenders) >= frozenMax {
		clear(x.d.appenders)
	}
	for _, source := range watch.Appended(outputs...) {
		c := (*core)(source)
		if first, known := x.d.appenders[c]; failed || known && first != x.goroutine {
			*k = inPlaceCheck{found: c, appended: true}
			return
		}
		x.d.appenders[c] = x.goroutine
	}
}

// checkRead is called with the value that a Get is about to return.
func (tx *Tx) checkRead(c *core, p unsafe.Pointer, t valueType) {
	k := &tx.inPlace
	if k.found == c {
		panic(k.complaint(c, t))
	}
	if _, committed := c.value(); k.watch == nil || p == nil || p != committed {
		return
	}
	if c.kind == kindPtr {
		k.pointer = p
		p = unsafe.Pointer(&k.pointer)
	}
	mutation.Add(k.watch, unsafe.Pointer(c), reflect.NewAt(typeOf(t), p).Elem())
}

func (k *inPlaceCheck) complaint(c *core, t valueType) string {
	where := fmt.Sprintf("the value of %s, read at %s", name(c, reflect.Zero(typeOf(t)).Interface()), here())
	if k.setAt != "" {
		where += " and set at " + k.setAt
	}
	if k.appended {
		return "stm: an append in place has changed " + where + "; other transactions share its array, so use append(slices.Clip(s), x)"
	}
	return "stm: a write in place has changed " + where + "; other transactions share it, so change a copy and Set that"
}
