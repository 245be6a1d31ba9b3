package main

import (
	"go/ast"
	"go/types"
	"maps"
)

// sharing says which memory behind a value other transactions can see. nil means none. A sharing
// is never changed.
type sharing struct {
	readIn  *frame              // where the value was read; nil if only some parts are shared
	clipped bool                // a slice without spare capacity, so that append copies it
	parts   map[string]*sharing // the fields and other parts that differ from the whole
	literal *ast.FuncLit        // the function that the value is, if known
}

// The parts that are not fields.
const (
	pointee  = "*"
	elements = "[]"
	mapKeys  = "[key]"
)

func (s *sharing) shared() bool { return s != nil && s.readIn != nil }

func (s *sharing) part(name string) *sharing {
	if s == nil {
		return nil
	}
	if p, ok := s.parts[name]; ok || !s.shared() {
		return p
	}
	return &sharing{readIn: s.readIn}
}

// with returns s with one part replaced.
func (s *sharing) with(name string, part *sharing) *sharing {
	if s == nil {
		return holding(name, part)
	}
	out := *s
	out.parts = map[string]*sharing{}
	maps.Copy(out.parts, s.parts)
	out.parts[name] = part
	return &out
}

// holding returns a value of the body's own with one part that may be shared.
func holding(name string, part *sharing) *sharing {
	if part == nil {
		return nil
	}
	return &sharing{parts: map[string]*sharing{name: part}}
}

// cloned returns a shallow copy of a slice or a map.
func (s *sharing) cloned() *sharing {
	return holding(elements, s.part(elements)).with(mapKeys, s.part(mapKeys))
}

func (s *sharing) withClipped(clipped bool) *sharing {
	if !s.shared() {
		return s
	}
	out := *s
	out.clipped = clipped
	return &out
}

// either returns a value that may be a or b.
func either(a, b *sharing) *sharing {
	if a == nil || a == b {
		return b
	}
	if b == nil {
		return a
	}
	if !a.shared() {
		a, b = b, a
	}
	out := &sharing{readIn: a.readIn, clipped: a.clipped && (b.clipped || !b.shared()), parts: map[string]*sharing{}}
	maps.Copy(out.parts, a.parts)
	maps.Copy(out.parts, b.parts)
	for name := range out.parts {
		out.parts[name] = either(a.part(name), b.part(name))
	}
	return out
}

// variables is the state at one point of a function. It is nil where control cannot come.
type variables map[types.Object]*sharing

// merged returns a new state for the point where two paths meet.
func merged(a, b variables) variables {
	if a == nil {
		return maps.Clone(b)
	}
	out := maps.Clone(a)
	for v, s := range b {
		out[v] = either(a[v], s)
	}
	return out
}

// contents returns the sharing of a t in the signature of a generic container, whose type
// parameters stand for the values that it holds.
func contents(t types.Type, held *sharing) *sharing {
	switch t := types.Unalias(t).(type) {
	case *types.TypeParam:
		return held
	case *types.Slice:
		return holding(elements, contents(t.Elem(), held))
	case *types.Named:
		if isIterator(t) {
			return holding(elements, held).with(mapKeys, held)
		}
		if _, ok := t.Underlying().(*types.Struct); ok && t.TypeArgs().Len() > 0 {
			return held
		}
	}
	return nil
}

// isHandle reports whether t is a struct with a Var, a lock or an atomic, which has its own rules.
func (l *library) isHandle(t types.Type) bool {
	s, ok := t.Underlying().(*types.Struct)
	if !ok {
		return false
	}
	for f := range s.Fields() {
		if l.isVar(f.Type()) || l.isHandle(f.Type()) {
			return true
		}
		if n := named(f.Type()); n != nil && n.Obj().Pkg() != nil {
			if path := n.Obj().Pkg().Path(); path == "sync" || path == "sync/atomic" {
				return true
			}
		}
	}
	return false
}

// underlying is the underlying type of t. For a type parameter such as S ~[]E, it is []E.
func underlying(t types.Type) types.Type {
	if t == nil {
		return nil
	}
	if constraint, ok := t.Underlying().(*types.Interface); ok && constraint.NumEmbeddeds() == 1 {
		if union, ok := constraint.EmbeddedType(0).(*types.Union); ok && union.Len() == 1 {
			return union.Term(0).Type().Underlying()
		}
	}
	return t.Underlying()
}
