package main

import (
	"go/ast"
	"go/token"
	"go/types"
)

// location is an expression such as x.f[i], taken apart.
type location struct {
	root   ast.Expr // x
	steps  []step
	value  *sharing
	typ    types.Type
	memory *sharing // the last pointer, slice or map on the way, which holds the location
}

// step leads from a value to one of its parts.
type step struct {
	from *sharing
	typ  types.Type // of from
	part string
}

// descend takes one step to a part of type t.
func (l location) descend(part string, t types.Type) location {
	l.steps = append(l.steps, step{from: l.value, typ: l.typ, part: part})
	if isReference(l.typ) {
		l.memory = l.value
	}
	l.value = l.value.part(part)
	l.typ = t
	return l
}

func isReference(t types.Type) bool {
	switch underlying(t).(type) {
	case *types.Pointer, *types.Slice, *types.Map:
		return true
	}
	return false
}

func (f *flow) locate(e ast.Expr) location {
	e = ast.Unparen(e)
	switch x := e.(type) {
	case *ast.StarExpr:
		return f.indirect(f.locate(x.X))
	case *ast.IndexExpr:
		f.value(x.Index)
		return f.indirect(f.locate(x.X)).descend(elements, f.typeOf(e))
	case *ast.SelectorExpr:
		if sel := f.info.Selections[x]; sel != nil && sel.Kind() == types.FieldVal {
			return f.fields(f.locate(x.X), sel.Index())
		}
	}
	return location{root: e, value: f.operand(e), typ: f.typeOf(e)}
}

// typeOf is the type of e, without the ok of a lookup or an assertion.
func (f *flow) typeOf(e ast.Expr) types.Type {
	t := f.info.TypeOf(e)
	if tuple, ok := t.(*types.Tuple); ok && tuple.Len() > 0 {
		return tuple.At(0).Type()
	}
	return t
}

// indirect goes to what l points to, if it is a pointer.
func (f *flow) indirect(l location) location {
	p, ok := underlying(l.typ).(*types.Pointer)
	if !ok {
		return l
	}
	if l.value.shared() && f.lib.isHandle(p.Elem()) {
		l.value = nil
	}
	return l.descend(pointee, p.Elem())
}

// fields follows the path of a selector through embedded structs.
func (f *flow) fields(l location, path []int) location {
	for _, i := range path {
		l = f.indirect(l)
		field := underlying(l.typ).(*types.Struct).Field(i)
		l = l.descend(field.Name(), field.Type())
	}
	return l
}

// address returns a pointer to l.
func (l location) address() *sharing {
	if l.memory.shared() {
		return &sharing{readIn: l.memory.readIn}
	}
	return holding(pointee, l.value)
}

func (f *flow) value(e ast.Expr) *sharing {
	if e == nil || f.vars == nil {
		return nil
	}
	l := f.locate(e)
	if _, plain := underlying(l.typ).(*types.Basic); plain {
		return nil
	}
	return l.value
}

// values evaluates a list of expressions, or one call with several results.
func (f *flow) values(list []ast.Expr) (values []*sharing) {
	for _, e := range list {
		if call, ok := ast.Unparen(e).(*ast.CallExpr); ok && len(list) == 1 {
			return f.results(call)
		}
		values = append(values, f.value(e))
	}
	return values
}

// operand evaluates an expression that is not a part of another value.
func (f *flow) operand(e ast.Expr) *sharing {
	switch e := e.(type) {
	case *ast.Ident:
		return f.vars[f.info.ObjectOf(e)]
	case *ast.FuncLit:
		return &sharing{literal: e}
	case *ast.CallExpr:
		return nth(f.results(e), 0)
	case *ast.TypeAssertExpr:
		return f.value(e.X)
	case *ast.CompositeLit:
		return f.composite(e)
	case *ast.SliceExpr:
		return f.slice(e)
	case *ast.BinaryExpr:
		f.value(e.X)
		f.value(e.Y)
	case *ast.UnaryExpr:
		l := f.locate(e.X)
		if e.Op == token.AND {
			return l.address()
		}
	}
	return nil
}

func (f *flow) slice(e *ast.SliceExpr) *sharing {
	l := f.indirect(f.locate(e.X))
	if _, array := underlying(l.typ).(*types.Array); array && !l.memory.shared() {
		return l.value.cloned()
	}
	if e.High == nil {
		return l.value
	}
	return l.value.withClipped(e.Slice3 && f.text(e.High) == f.text(e.Max))
}

func (f *flow) composite(e *ast.CompositeLit) (made *sharing) {
	fields, isStruct := underlying(f.info.TypeOf(e)).(*types.Struct)
	for i, element := range e.Elts {
		path := []int{i}
		if pair, ok := element.(*ast.KeyValueExpr); ok {
			element = pair.Value
			if isStruct { // the key may name a field of an embedded struct
				_, path, _ = types.LookupFieldOrMethod(fields, false, f.pass.Pkg, types.ExprString(pair.Key))
			}
		}
		if isStruct {
			made = either(made, holdingField(fields, path, f.value(element)))
		} else {
			made = either(made, holding(elements, f.value(element)))
		}
	}
	return made
}

// holdingField returns a struct of the body's own with a part at a path of fields.
func holdingField(t types.Type, path []int, part *sharing) *sharing {
	if len(path) == 0 {
		return part
	}
	field := underlying(t).(*types.Struct).Field(path[0])
	return holding(field.Name(), holdingField(field.Type(), path[1:], part))
}

func (f *flow) assign(left ast.Expr, s *sharing) {
	if left == nil {
		return
	}
	l := f.locate(left)
	if l.memory.shared() {
		f.written(l.memory, left, "the write to "+types.ExprString(left), copyAdvice(l), nil)
		return
	}
	f.store(l, s)
}

// store records that l, which is the body's own memory, now holds s. One element stands for all.
func (f *flow) store(l location, s *sharing) {
	root, ok := l.root.(*ast.Ident)
	if !ok || l.memory.shared() {
		return
	}
	for i := len(l.steps) - 1; i >= 0; i-- {
		s = l.steps[i].from.with(l.steps[i].part, s)
	}
	f.bind(f.info.ObjectOf(root), s)
}
