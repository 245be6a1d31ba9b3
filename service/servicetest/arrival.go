package servicetest

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/synodkit/synod/service/internal/codec"
	"github.com/synodkit/synod/service/internal/wire"
)

// changesMax bounds the changes that are named for one command, since each element of a list may have one.
const changesMax = 8

// alterations describes how each command would differ on its way from Propose to Apply.
func alterations[C any](commands []C) (all []string) {
	c, err := codec.New[C]()
	if err != nil {
		return []string{err.Error()}
	}
	schema := c.Schema()
	for i := range commands {
		var arrived C
		if err := deliver(schema, &commands[i], &arrived); err != nil {
			all = append(all, fmt.Sprintf("servicetest: command %d would not reach Apply: %v", i+1, err))
			continue
		}
		d := comparison{visited: map[reference]bool{}}
		d.compare(fmt.Sprintf("Commands[%d]", i), reflect.ValueOf(&commands[i]).Elem(), reflect.ValueOf(&arrived).Elem())
		slices.Sort(d.changes) // maps have no order
		for _, change := range d.changes[:min(len(d.changes), changesMax)] {
			all = append(all, fmt.Sprintf("servicetest: command %d does not arrive as it was sent: %s", i+1, change))
		}
	}
	return all
}

// deliver takes the steps of a client, of the member that admits the command, and of the one that applies it.
func deliver(s *codec.Schema, sent, arrived any) error {
	raw, err := s.EncodeCommand(sent)
	if err != nil {
		return err
	}
	admitted, err := s.Prune(nil, raw, s.Optionals(wire.NameBytesMax))
	if err != nil {
		return err
	}
	return s.Decode(admitted, arrived, codec.Exact)
}

// comparison collects the differences between a value as it was sent and as it has arrived.
type comparison struct {
	changes []string
	visited map[reference]bool // a type with its own encoding may be cyclic
}

// reference is a pointer, a map or a slice on both sides.
type reference struct {
	typ           reflect.Type
	sent, arrived uintptr
}

func (c *comparison) note(path, change string) { c.changes = append(c.changes, path+" "+change) }

func (c *comparison) compare(path string, sent, arrived reflect.Value) {
	switch sent.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface:
		c.compareNillable(path, sent, arrived)
	case reflect.Array:
		c.compareElements(path, sent, arrived)
	case reflect.Struct:
		c.compareStructs(path, sent, arrived)
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
		if sent.IsNil() != arrived.IsNil() {
			c.note(path, "is not sent")
		}
	default:
		if !sent.Equal(arrived) {
			c.compareTexts(path, sent, arrived) // by which a NaN equals a NaN
		}
	}
}

func (c *comparison) compareTexts(path string, sent, arrived any) {
	before, after := fmt.Sprint(sent), fmt.Sprint(arrived)
	if before != after {
		c.note(path, fmt.Sprintf("is %.80q, and arrives as %.80q", before, after))
	}
}

func (c *comparison) compareNillable(path string, sent, arrived reflect.Value) {
	kind := sent.Kind()
	collection := kind == reflect.Slice || kind == reflect.Map
	switch {
	case collection && sent.Len() != arrived.Len():
		c.note(path, fmt.Sprintf("has %d elements, and arrives with %d", sent.Len(), arrived.Len()))
	case sent.IsNil() && arrived.IsNil():
	case collection && sent.Len() == 0 && !sent.CanInterface(): // how a type stores "empty" is its own matter
	case sent.IsNil():
		c.note(path, "is nil, and does not arrive as nil")
	case arrived.IsNil():
		c.note(path, "is not nil, and arrives as nil")
	case kind == reflect.Interface && sent.Elem().Type() != arrived.Elem().Type():
		c.note(path, fmt.Sprintf("is a %v, and arrives as a %v", sent.Elem().Type(), arrived.Elem().Type()))
	case kind != reflect.Interface && c.revisits(sent, arrived):
	case kind == reflect.Slice:
		c.compareElements(path, sent, arrived)
	case kind == reflect.Map:
		c.compareEntries(path, sent, arrived)
	default:
		c.compare(path, sent.Elem(), arrived.Elem())
	}
}

func (c *comparison) revisits(sent, arrived reflect.Value) bool {
	r := reference{sent.Type(), sent.Pointer(), arrived.Pointer()}
	known := c.visited[r]
	c.visited[r] = true
	return known
}

func (c *comparison) compareElements(path string, sent, arrived reflect.Value) {
	for i := range sent.Len() {
		if element := sent.Index(i); !element.Comparable() || !element.Equal(arrived.Index(i)) {
			c.compare(fmt.Sprintf("%s[%d]", path, i), element, arrived.Index(i))
		}
	}
}

// compareEntries passes over a key that it cannot look up, since equal times and pointers are different keys.
func (c *comparison) compareEntries(path string, sent, arrived reflect.Value) {
	for key, value := range sent.Seq2() {
		if other := arrived.MapIndex(key); other.IsValid() {
			c.compare(fmt.Sprintf("%s[%.40s]", path, fmt.Sprint(key)), value, other)
		}
	}
}

func (c *comparison) compareStructs(path string, sent, arrived reflect.Value) {
	if sent.Type() == reflect.TypeFor[time.Time]() {
		c.compareTimes(path, sent, arrived)
		return
	}
	if before, ok := opaqueText(sent); ok {
		after, _ := opaqueText(arrived)
		c.compareTexts(path, before, after)
		return
	}
	for i := range sent.NumField() {
		c.compare(path+"."+sent.Type().Field(i).Name, sent.Field(i), arrived.Field(i))
	}
}

// compareTimes compares the instant and the offset, which is all that a command promises to keep.
func (c *comparison) compareTimes(path string, sent, arrived reflect.Value) {
	if !sent.CanInterface() { // the methods of a time in an unexported field cannot be called
		return
	}
	before, _ := reflect.TypeAssert[time.Time](sent)
	after, _ := reflect.TypeAssert[time.Time](arrived)
	c.compareTexts(path, before.Format(time.RFC3339Nano), after.Format(time.RFC3339Nano))
}

// opaqueText returns the text of a struct that has a String method and no exported field. Such a type, like
// big.Rat, may store equal values differently.
func opaqueText(v reflect.Value) (string, bool) {
	if !v.CanInterface() || slices.ContainsFunc(reflect.VisibleFields(v.Type()), reflect.StructField.IsExported) {
		return "", false
	}
	pointer := reflect.New(v.Type())
	pointer.Elem().Set(v)
	stringer, ok := reflect.TypeAssert[fmt.Stringer](pointer)
	if !ok {
		return "", false
	}
	return fmt.Sprint(stringer), true // which survives a panic of the method
}
