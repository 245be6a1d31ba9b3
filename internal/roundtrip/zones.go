package roundtrip

import (
	"cmp"
	"fmt"
	"reflect"
	"sync"
	"time"
)

// MoveToUTC changes each time in a value that has just been decoded, and so shares no memory. The CBOR
// library gives times the zone of this machine. An embedded time stores its offset, so its encoding changes.
func MoveToUTC(v reflect.Value) error {
	return zoneMover{plain: time.Time.UTC, embedded: time.Time.UTC}.move(v)
}

// DropLocalZone is like MoveToUTC, but changes no encoding: an embedded time keeps its offset.
func DropLocalZone(v reflect.Value) error {
	return zoneMover{plain: time.Time.UTC, embedded: withFixedOffset}.move(v)
}

// withFixedOffset undoes the choice of time.Time.UnmarshalBinary, which takes the local zone, with its
// summer time, on those machines where that has the stored offset. Any other zone stays, since a type with
// a decoder of its own may have stored it.
func withFixedOffset(t time.Time) time.Time {
	if zone := t.Location(); zone != time.Local || zone == time.UTC { // a program may have set Local to UTC
		return t
	}
	_, offset := t.Zone()
	return t.In(time.FixedZone("", offset))
}

// zoneMover holds what becomes of a time, and of one that lends its encoding to the struct that embeds it.
type zoneMover struct{ plain, embedded func(time.Time) time.Time }

func (m zoneMover) move(v reflect.Value) error {
	if !v.IsValid() || !holdsTime(v.Type()) {
		return nil
	}
	if v.Type() == reflect.TypeFor[time.Time]() && v.CanSet() {
		v.Set(reflect.ValueOf(m.plain(v.Interface().(time.Time))))
		return nil
	}
	ownCodec := Decoders(v.Type()) != 0
	switch kind := v.Kind(); {
	case kind == reflect.Struct:
		return m.moveFields(v, ownCodec)
	case ownCodec:
	case kind == reflect.Pointer:
		return m.move(v.Elem())
	case kind == reflect.Slice, kind == reflect.Array:
		for i := range v.Len() {
			if err := m.move(v.Index(i)); err != nil {
				return err
			}
		}
	case kind == reflect.Map && v.Len() > 0:
		return m.moveMap(v)
	}
	return nil
}

func (m zoneMover) moveFields(v reflect.Value, ownCodec bool) error {
	if ownCodec {
		m.plain = m.embedded
	}
	for _, f := range StoredFields(v.Type()) {
		if ownCodec && !f.Anonymous { // an embedded time lends its codec to the struct
			continue
		}
		if err := m.move(v.FieldByIndex(f.Index)); err != nil {
			return err
		}
	}
	return nil
}

func (m zoneMover) moveMap(v reflect.Value) error {
	moved := reflect.MakeMapWithSize(v.Type(), v.Len())
	key := reflect.New(v.Type().Key()).Elem()
	value := reflect.New(v.Type().Elem()).Elem()
	for pairs := v.MapRange(); pairs.Next(); {
		key.SetIterKey(pairs)
		value.SetIterValue(pairs)
		if err := cmp.Or(m.move(key), m.move(value)); err != nil {
			return err
		}
		moved.SetMapIndex(key, value)
	}
	if moved.Len() != v.Len() {
		return fmt.Errorf("two keys of a %v differ only in their time zone", v.Type())
	}
	v.Set(moved)
	return nil
}

// timeHolders has the result of holdsTime by type. Most types hold no time, and then cost no walk.
var timeHolders sync.Map

func holdsTime(t reflect.Type) bool {
	holds, known := timeHolders.Load(t)
	if !known {
		holds = reachesTime(t, map[reflect.Type]bool{})
		timeHolders.Store(t, holds)
	}
	return holds.(bool)
}

func reachesTime(t reflect.Type, seen map[reflect.Type]bool) bool {
	if t == reflect.TypeFor[time.Time]() {
		return true
	}
	if seen[t] {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return reachesTime(t.Elem(), seen)
	case reflect.Map:
		return reachesTime(t.Key(), seen) || reachesTime(t.Elem(), seen)
	case reflect.Struct:
		for _, f := range StoredFields(t) {
			if reachesTime(f.Type, seen) {
				return true
			}
		}
	}
	return false
}
