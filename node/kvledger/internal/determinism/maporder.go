package determinism

import (
	"go/ast"
	"go/types"
	"strings"
)

func (c *checker) checkRange(loop *ast.RangeStmt) {
	if has[*types.Map](c.typeOf(loop.X)) && !c.isOrderFree(loop, loop.X, loop.Key, loop.Value) {
		c.report(loop, "a range over a map", mapOrder)
	}
}

// ignoresOrder reports whether the order in which a function of package maps visits a map has no effect.
func (p *program) ignoresOrder(call *ast.CallExpr, name string) bool {
	if !isAny(name, "maps.* golang.org/x/exp/maps.*") {
		return false
	}
	if strings.HasSuffix(name, "Func") {
		return p.isIndependent(call.Args[len(call.Args)-1], call)
	}
	if loop, ok := p.parents[call].(*ast.RangeStmt); ok && isAny(name, "maps.*") {
		if name == "maps.Values" {
			return p.isOrderFree(loop, call.Args[0], nil, loop.Key)
		}
		return p.isOrderFree(loop, call.Args[0], loop.Key, loop.Value)
	}
	return p.forgetsOrder(call)
}

// isIndependent reports whether the callback of maps.DeleteFunc or EqualFunc judges each entry on its own.
func (p *program) isIndependent(callback ast.Expr, call *ast.CallExpr) bool {
	if !p.isPureFunction(callback) {
		return false
	}
	if len(call.Args) == 3 { // EqualFunc ends at the first difference, which may come before or after a panic
		definition := p.definition(callback)
		return definition == nil || !p.mayPanic(bodyOf(definition), definition)
	}
	changed := p.aliases(p.placeOf(call.Args[0]))
	return all(p.variablesIn(callback), func(v *types.Var) bool { return !overlap(changed, p.aliases(v)) })
}

// forgetsOrder follows an unordered sequence or slice to the call that sorts it or searches it.
func (p *program) forgetsOrder(unordered *ast.CallExpr) bool {
	if targets := p.assigned(unordered); len(targets) == 1 {
		return p.isSortedNext(p.parents[unordered].(ast.Stmt), targets[0], "")
	}
	user, name := p.called(p.parents[unordered])
	switch {
	case user == nil:
		return false
	case isAny(name, "slices.Collect slices.AppendSeq"):
		return p.forgetsOrder(user)
	case isAny(name, "len maps.Collect maps.Insert slices.Contains slices.Max slices.Min"):
		return true
	}
	return isAny(name, "slices.Sorted*") && p.sortedList(user, "") == ast.Expr(unordered)
}

// isSortedNext reports whether the statements after one sort a list before anything else happens.
func (p *program) isSortedNext(s ast.Stmt, list ast.Expr, unique string) bool {
	for _, next := range p.following(s) {
		statement, ok := next.(*ast.ExprStmt)
		if !ok {
			return false
		}
		call, _ := p.called(statement.X)
		if call == nil {
			return false
		}
		if sorted := p.sortedList(call, unique); sorted != nil && sameText(sorted, list) {
			p.keySorts[call] = true
			return true
		}
		// One loop may have filled several lists. A comparison of the others must not read this one.
		if !isAny(p.name(call.Fun), "slices.Sort* sort.*") || !all(p.variablesIn(call), func(v *types.Var) bool { return v != p.placeOf(list) }) {
			return false
		}
	}
	return false
}

// placeOf returns the variable or field that holds what an expression refers to, or nil.
func (p *program) placeOf(e ast.Expr) *types.Var {
	switch e := ast.Unparen(e).(type) {
	case *ast.IndexExpr:
		return p.placeOf(e.X)
	case *ast.SliceExpr:
		return p.placeOf(e.X)
	case *ast.StarExpr:
		return p.placeOf(e.X)
	case *ast.UnaryExpr:
		return p.placeOf(e.X)
	case *ast.TypeAssertExpr:
		return p.placeOf(e.X)
	case *ast.CallExpr:
		if p.converted(e) != nil || p.name(e.Fun) == "append" {
			return p.placeOf(e.Args[0])
		}
		if changed := p.changedBy(e); changed != nil {
			return p.placeOf(changed)
		}
	}
	return p.holder(origin{expr: e})
}

// aliases returns a variable, and those with which it may share memory because it got their values.
func (p *program) aliases(v *types.Var) map[*types.Var]bool {
	found := map[*types.Var]bool{}
	var search func(v *types.Var)
	search = func(v *types.Var) {
		if v == nil || found[v] {
			return
		}
		found[v] = true
		if isPlainData(v.Type()) {
			return
		}
		for _, o := range p.origins[v] {
			search(p.placeOf(o.expr))
		}
	}
	search(v)
	return found
}

// isPlainData reports whether a copy of a value shares no memory with it.
func isPlainData(t types.Type) bool {
	switch u := t.Underlying().(type) {
	case *types.Array:
		return isPlainData(u.Elem())
	case *types.Struct:
		if typeName(t) == "time.Time" { // nothing changes its location
			return true
		}
		for f := range u.Fields() {
			if !isPlainData(f.Type()) {
				return false
			}
		}
		return true
	}
	return has[*types.Basic](t)
}

func overlap(a, b map[*types.Var]bool) bool {
	for v := range a {
		if b[v] {
			return true
		}
	}
	return false
}
