package campaign

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"unsafe"

	"github.com/synodkit/synod/stm"
)

// Track names the object whose reachable memory counts as a node's, until the node goes down.
//
// The heap of the process would mix all nodes with their disks and differ between runs, so the
// oracle walks the object graph instead. It does not see what only closures and stacks refer to.
// It skips the simulator, scopes, contexts and every struct that embeds [Unmeasured].
func (c *Cluster) Track(node int, root any) { c.nodes[node].root = root }

// Unmeasured, as the first field of a struct, hides the struct from the memory oracle. Adapters
// mark with it what nodes share.
type Unmeasured struct{}

// checkMemory measures one random node.
func (c *Cluster) checkMemory(ctx context.Context) {
	for _, i := range c.rand.Perm(c.Nodes()) {
		root := c.nodes[i].root
		if root == nil {
			continue
		}
		size, err := stm.Query(ctx, func(tx *stm.Tx) int { return ReachableBytes(tx, root) })
		c.Fail(err)
		c.usage.MemoryShare = max(c.usage.MemoryShare, float64(size)/float64(c.system.MemoryBytes))
		if size > c.system.MemoryBytes {
			c.Fail(fmt.Errorf("%w: node %d retains %d bytes, limit is %d", ErrMemory, i, size, c.system.MemoryBytes))
		}
		return
	}
}

// walker adds up the memory that a value refers to.
type walker struct {
	tx      reflect.Value // invalid: Vars are not read
	bytes   int
	visited map[object]bool
	arrays  map[uintptr]int                // bytes counted of each array, by the address of its end
	getters map[reflect.Type]reflect.Value // the method Get of each type of Var
	maps    []reflect.Value                // to be walked last
}

type object struct {
	at     unsafe.Pointer
	of     reflect.Type
	length int
}

// ReachableBytes returns the size of what root refers to, as [Cluster.Track] describes.
func ReachableBytes(tx *stm.Tx, root any) int {
	w := walker{tx: reflect.ValueOf(tx), visited: map[object]bool{}, arrays: map[uintptr]int{}, getters: map[reflect.Type]reflect.Value{}}
	w.walk(reflect.ValueOf(root))
	w.tx = reflect.Value{} // reading Vars in the order of a map would make runs of one seed differ
	for i := 0; i < len(w.maps); i++ {
		m := w.maps[i]
		w.bytes += m.Len() * int(m.Type().Key().Size()+m.Type().Elem().Size())
		for entry := m.MapRange(); entry.Next(); {
			w.walk(entry.Key())
			w.walk(entry.Value())
		}
	}
	return w.bytes
}

func (w *walker) firstVisit(v reflect.Value, length int) bool {
	o := object{v.UnsafePointer(), v.Type(), length}
	first := o.at != nil && !w.visited[o]
	w.visited[o] = true
	return first
}

func (w *walker) walk(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if w.firstVisit(v, 0) && !skipped(v.Type().Elem()) {
			w.bytes += int(v.Type().Elem().Size())
			w.walk(v.Elem())
		}
	case reflect.Interface:
		if !v.IsNil() {
			w.bytes += int(v.Elem().Type().Size())
			w.walk(v.Elem())
		}
	case reflect.Map:
		if w.firstVisit(v, 0) {
			w.maps = append(w.maps, v)
		}
	case reflect.String:
		w.array(v.Pointer(), v.Len())
	case reflect.Slice:
		w.array(v.Pointer(), v.Cap()*int(v.Type().Elem().Size()))
		if w.firstVisit(v, v.Len()) {
			w.elements(v)
		}
	case reflect.Array:
		w.elements(v)
	case reflect.Struct:
		w.fields(v)
	}
}

// array counts a backing array once, however many slices share it.
func (w *walker) array(start uintptr, size int) {
	if end := start + uintptr(size); size > w.arrays[end] {
		w.bytes += size - w.arrays[end]
		w.arrays[end] = size
	}
}

func (w *walker) elements(v reflect.Value) {
	if v.Type().Elem().Kind() < reflect.Array { // numbers refer to nothing
		return
	}
	for i := range v.Len() {
		w.walk(v.Index(i))
	}
}

const module = "github.com/synodkit/synod/"

func (w *walker) fields(v reflect.Value) {
	switch t := v.Type(); {
	case t.PkgPath() == module+"stm":
		if w.tx.IsValid() && v.CanAddr() && strings.HasPrefix(t.Name(), "Var[") {
			p := reflect.NewAt(t, v.Addr().UnsafePointer())
			if !w.getters[t].IsValid() {
				get, _ := p.Type().MethodByName("Get")
				w.getters[t] = get.Func
			}
			w.walk(w.getters[t].Call([]reflect.Value{p, w.tx})[0])
		}
	case !skipped(t):
		for i := range v.NumField() {
			w.walk(v.Field(i))
		}
	}
}

// skipped reports whether values of a type belong to the surroundings of a node.
func skipped(t reflect.Type) bool {
	switch pkg := strings.TrimPrefix(t.PkgPath(), module); pkg {
	case "context", "reflect", "sync", "time", "registry", "sim", "internal/seam", "internal/harness/campaign":
		return true
	default:
		return strings.HasPrefix(pkg, "sim/") ||
			t.Kind() == reflect.Struct && t.NumField() > 0 && t.Field(0).Type == reflect.TypeFor[Unmeasured]()
	}
}
