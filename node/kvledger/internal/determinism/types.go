package determinism

import (
	"go/types"
	"slices"
)

// typeName returns a text like time.Time for a named type or a pointer to one, and otherwise nothing.
func typeName(t types.Type) string {
	if pointer, ok := types.Unalias(t).(*types.Pointer); ok {
		t = pointer.Elem()
	}
	named, ok := types.Unalias(t).(*types.Named)
	switch {
	case !ok:
		return ""
	case named.Obj().Pkg() == nil:
		return named.Obj().Name()
	}
	return named.Obj().Pkg().Path() + "." + named.Obj().Name()
}

// shapes returns the underlying type, or for a type parameter those that its constraint names.
func shapes(t types.Type) (all []types.Type) {
	switch u := t.Underlying().(type) {
	case *types.Union:
		for term := range u.Terms() {
			all = append(all, shapes(term.Type())...)
		}
	case *types.Interface:
		for embedded := range u.EmbeddedTypes() {
			all = append(all, shapes(embedded)...)
		}
	default:
		all = append(all, u)
	}
	return all
}

// has reports whether a type may have the shape S, such as *types.Map.
func has[S types.Type](t types.Type) bool {
	return slices.ContainsFunc(shapes(t), func(shape types.Type) bool {
		_, ok := shape.(S)
		return ok
	})
}

// mayBe reports whether a type may be a basic one of some kinds. An unused generic function has no such
// value, and constraints like cmp.Ordered admit floats in passing, so an integer among them answers for all.
func mayBe(t types.Type, kinds types.BasicInfo) bool {
	var seen types.BasicInfo
	for _, shape := range shapes(t) {
		if basic, ok := shape.(*types.Basic); ok {
			seen |= basic.Info()
		}
	}
	if seen&types.IsInteger != 0 {
		return kinds&types.IsInteger != 0
	}
	return seen&kinds != 0
}

// isInteger reports whether all values of a type are integers.
func isInteger(t types.Type) bool {
	all := shapes(t)
	return len(all) > 0 && !slices.ContainsFunc(all, func(shape types.Type) bool { return !mayBe(shape, types.IsInteger) })
}

func isError(t types.Type) bool {
	return t != types.Typ[types.Invalid] && types.Implements(t, types.Universe.Lookup("error").Type().Underlying().(*types.Interface))
}

// takesContext reports whether a function has a *kvledger.Context, and so runs within a block.
func takesContext(f *types.Signature) bool {
	for parameter := range f.Params().Variables() {
		if typeName(parameter.Type()) == kvledger+".Context" {
			return true
		}
	}
	return false
}

// fieldsHolding returns the fields within a type that hold a named type, also as an element or a key.
// It returns a nil field for what the type holds outside any field.
func fieldsHolding(t types.Type, name string) (found []*types.Var) {
	seen := map[types.Type]bool{}
	var search func(t types.Type, field *types.Var)
	search = func(t types.Type, field *types.Var) {
		if typeName(t) == name {
			found = append(found, field)
			return
		}
		switch u := t.Underlying().(type) {
		case *types.Struct:
			if seen[u] {
				return
			}
			seen[u] = true
			for f := range u.Fields() {
				search(f.Type(), f)
			}
		case interface{ Elem() types.Type }:
			if seen[t] { // as in type list []list
				return
			}
			seen[t] = true
			if m, ok := u.(*types.Map); ok {
				search(m.Key(), field)
			}
			search(u.Elem(), field)
			seen[t] = false
		}
	}
	search(t, nil)
	return found
}
