package service

import (
	"reflect"
	"strings"
)

// containerField is a Map, a Value or a DiskMap within a machine.
type containerField struct {
	path    string
	address uintptr
	derived bool // by its tag
}

func isContainer(t reflect.Type) bool {
	if t.Kind() != reflect.Pointer || t.Elem().PkgPath() != reflect.TypeFor[DiskMap]().PkgPath() {
		return false
	}
	name, _, _ := strings.Cut(t.Elem().Name(), "[")
	return name == mapKind || name == valueKind || name == diskMapKind
}

// containerFields searches a machine. It follows only references that look like parts of its state:
// others may lead to another machine, or to memory that other tasks are changing.
func containerFields(m Snapshotter) []containerField {
	s := fieldSearch{seen: map[uintptr]bool{}}
	s.visit(reflect.ValueOf(m), containerField{})
	return s.found
}

type fieldSearch struct {
	found []containerField
	seen  map[uintptr]bool
}

func (s *fieldSearch) visit(v reflect.Value, at containerField) {
	switch v.Kind() {
	case reflect.Interface:
		s.visit(v.Elem(), at)
	case reflect.Pointer:
		if at.address = v.Pointer(); v.IsNil() || s.seen[at.address] {
			return
		}
		s.seen[at.address] = true
		if isContainer(v.Type()) {
			s.found = append(s.found, at)
		} else {
			s.visit(v.Elem(), at)
		}
	case reflect.Slice, reflect.Array, reflect.Map:
		for _, element := range v.Seq2() {
			s.visit(element, at)
		}
	case reflect.Struct:
		for f, value := range v.Fields() {
			if holdsState(f.Type, stateDepthMax) {
				s.visit(value, containerField{path: strings.TrimPrefix(at.path+"."+f.Name, "."), derived: at.derived || f.Tag.Get("service") == "derived"})
			}
		}
	}
}

const stateDepthMax = 6

// holdsState reports whether a type is a Snapshotter, or is made of one. A pointer to another struct
// counts only if that has a container as a field.
func holdsState(t reflect.Type, depth int) bool {
	switch k := t.Kind(); {
	case t.Implements(reflect.TypeFor[Snapshotter]()):
		return true
	case depth == 0:
	case k == reflect.Slice, k == reflect.Array, k == reflect.Map:
		return holdsState(t.Elem(), depth-1)
	case k == reflect.Struct:
		return hasField(t, func(t reflect.Type) bool { return holdsState(t, depth-1) })
	case k == reflect.Pointer && t.Elem().Kind() == reflect.Struct:
		return hasField(t.Elem(), isContainer)
	}
	return false
}

func hasField(t reflect.Type, matches func(reflect.Type) bool) bool {
	for f := range t.Fields() {
		if matches(f.Type) {
			return true
		}
	}
	return false
}
