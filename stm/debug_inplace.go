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
type inPlaceCheck struct {
	watch   *mutation.Watch // nil unless this attempt is watched
	found   mutation.Change // by the previous attempt
	setAt   string          // where that attempt set the Var, if known
	pointer unsafe.Pointer  // room for a pointer-shaped value, which saves an allocation
}

// watchingWorld is a simulation that can ask for the check.
type watchingWorld interface{ ReadWatch() *mutation.Watch }

// beginIn prepares a simulated attempt, and reports whether its reads must go through checkRead.
func (k *inPlaceCheck) beginIn(w seam.World) bool {
	if k.found.Source != nil {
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

// end ends an attempt, and reports whether it has changed a value.
func (k *inPlaceCheck) end(outputs ...any) bool {
	watch := k.watch
	*k = inPlaceCheck{}
	if watch != nil {
		k.found = watch.Changed(outputs...)
	}
	return k.found.Source != nil
}

// checkRead is called with the value that a Get is about to return.
func (tx *Tx) checkRead(c *core, p unsafe.Pointer, t valueType) {
	k := &tx.inPlace
	if k.found.Source == unsafe.Pointer(c) {
		panic(k.complaint(c, t))
	}
	if _, committed := c.value(); k.watch == nil || p == nil || p != committed {
		return
	}
	if c.kind == kindPtr {
		k.pointer = p
		p = unsafe.Pointer(&k.pointer)
	}
	k.watch.Add(unsafe.Pointer(c), reflect.NewAt(typeOf(t), p).Elem())
}

func (k *inPlaceCheck) complaint(c *core, t valueType) string {
	where := fmt.Sprintf("the value of %s, read at %s", name(c, reflect.Zero(typeOf(t)).Interface()), here())
	if k.setAt != "" {
		where += " and set at " + k.setAt
	}
	if k.found.Appended {
		return "stm: an append in place has changed " + where + "; other transactions share its array, so use append(slices.Clip(s), x)"
	}
	return "stm: a write in place has changed " + where + "; other transactions share it, so change a copy and Set that"
}
