package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"slices"
)

// target is a loop or a switch, with the states in which break and continue come to it.
type target struct {
	label            string
	loop             bool
	broken, repeated variables
}

func (f *flow) statement(s ast.Stmt) { f.labelled(s, "") }

func (f *flow) labelled(s ast.Stmt, label string) {
	if f.vars == nil {
		return
	}
	switch s := s.(type) {
	case *ast.LabeledStmt:
		f.labelled(s.Stmt, s.Label.Name)
	case *ast.BlockStmt:
		for _, inner := range s.List {
			f.statement(inner)
		}
	case *ast.ExprStmt:
		f.value(s.X)
		if call, ok := s.X.(*ast.CallExpr); ok && f.neverReturns(call) {
			f.vars = nil
		}
	case *ast.DeferStmt:
		f.value(s.Call)
	case *ast.IncDecStmt:
		f.assign(s.X, nil)
	case *ast.AssignStmt:
		values := f.values(s.Rhs)
		for i, left := range s.Lhs {
			f.assign(left, nth(values, i))
		}
	case *ast.DeclStmt:
		f.declaration(s.Decl.(*ast.GenDecl))
	case *ast.ReturnStmt:
		f.returns(s)
	case *ast.BranchStmt:
		f.jump(s)
	case *ast.IfStmt:
		f.branches(s)
	case *ast.ForStmt:
		f.statement(s.Init)
		f.loop(label, func() { f.value(s.Cond) }, s.Body, s.Post)
	case *ast.RangeStmt:
		f.ranges(s, label)
	case *ast.SwitchStmt:
		f.statement(s.Init)
		f.cases(label, s.Body, f.value(s.Tag))
	case *ast.TypeSwitchStmt:
		f.statement(s.Init)
		var subject *sharing
		if assign, ok := s.Assign.(*ast.AssignStmt); ok {
			subject = f.value(assign.Rhs[0])
		}
		f.cases(label, s.Body, subject)
	case *ast.SelectStmt:
		f.cases(label, s.Body, nil)
	}
}

func (f *flow) neverReturns(call *ast.CallExpr) bool {
	return f.builtin(call) == "panic" || f.calleeName(call) == "~/stm.Tx.Retry"
}

func (f *flow) declaration(d *ast.GenDecl) {
	for _, spec := range d.Specs {
		if spec, ok := spec.(*ast.ValueSpec); ok {
			values := f.values(spec.Values)
			for i, name := range spec.Names {
				f.assign(name, nth(values, i))
			}
		}
	}
}

func (f *flow) returns(s *ast.ReturnStmt) {
	top := f.top()
	values := f.values(s.Results)
	if len(s.Results) == 0 {
		for _, result := range f.declared(top.typ.Results) {
			values = append(values, f.vars[result])
		}
	}
	for i := range top.results {
		top.results[i] = either(top.results[i], nth(values, i))
	}
	top.returned = merged(top.returned, f.vars)
	f.vars = nil
}

// jump follows break and continue. A path ends at goto and fallthrough.
func (f *flow) jump(s *ast.BranchStmt) {
	for _, t := range slices.Backward(f.top().targets) {
		if s.Label != nil && s.Label.Name != t.label {
			continue
		}
		if s.Tok == token.BREAK {
			t.broken = merged(t.broken, f.vars)
			break
		}
		if s.Tok == token.CONTINUE && t.loop {
			t.repeated = merged(t.repeated, f.vars)
			break
		}
	}
	f.vars = nil
}

func (f *flow) branches(s *ast.IfStmt) {
	f.statement(s.Init)
	f.value(s.Cond)
	otherwise := maps.Clone(f.vars)
	f.assumeNil(s, token.EQL)
	f.statement(s.Body)
	then := f.vars
	if then != nil && runsOnce(s) {
		return
	}
	f.vars = otherwise
	f.assumeNil(s, token.NEQ)
	f.statement(s.Else)
	f.vars = merged(then, f.vars)
}

// assumeNil notes that x shares nothing, if the condition is "x op nil". The same goes for the field
// of a shallow copy in: if x.f != nil { copied.f = ... }.
func (f *flow) assumeNil(s *ast.IfStmt, op token.Token) {
	test, ok := s.Cond.(*ast.BinaryExpr)
	if !ok || test.Op != op || !f.info.Types[test.Y].IsNil() {
		return
	}
	f.store(f.locate(test.X), nil)
	field, ok := test.X.(*ast.SelectorExpr)
	if !ok || op != token.NEQ {
		return
	}
	for _, inner := range s.Body.List {
		if assign, ok := inner.(*ast.AssignStmt); ok {
			if left, ok := assign.Lhs[0].(*ast.SelectorExpr); ok && f.info.Uses[left.Sel] == f.info.Uses[field.Sel] {
				f.store(f.locate(left), nil)
			}
		}
	}
}

// runsOnce recognizes a copy before the first write: if !copied { ...; copied = true }. After such
// a statement its block has run, now or earlier.
func runsOnce(s *ast.IfStmt) bool {
	not, ok := s.Cond.(*ast.UnaryExpr)
	if !ok || not.Op != token.NOT || s.Else != nil {
		return false
	}
	isFlag := func(e ast.Expr) bool { return types.ExprString(e) == types.ExprString(not.X) }
	return slices.ContainsFunc(s.Body.List, func(inner ast.Stmt) bool {
		assign, ok := inner.(*ast.AssignStmt)
		return ok && slices.ContainsFunc(assign.Lhs, isFlag)
	})
}

func (f *flow) ranges(s *ast.RangeStmt, label string) {
	over := f.value(s.X)
	first := over.part(mapKeys)
	switch t := underlying(f.info.TypeOf(s.X)).(type) {
	case *types.Chan:
		first = nil
	case *types.Signature:
		if yield, ok := underlying(t.Params().At(0).Type()).(*types.Signature); ok && yield.Params().Len() == 1 {
			first = over.part(elements)
		}
	}
	f.loop(label, func() {
		f.assign(s.Key, first)
		f.assign(s.Value, over.part(elements))
	}, s.Body, nil)
}

// loop follows two iterations, so that the second sees what the first has assigned.
func (f *flow) loop(label string, head func(), body, post ast.Stmt) {
	t := &target{label: label, loop: true, broken: maps.Clone(f.vars)}
	defer f.within(t)()
	for i := 0; i < 2 && f.vars != nil; i++ {
		head()
		f.statement(body)
		f.vars = merged(f.vars, t.repeated)
		f.statement(post)
		t.broken = merged(t.broken, f.vars)
	}
	// A loop that replaces the elements of a copy has replaced them all, also if there were none.
	for v, s := range f.vars {
		if !t.broken[v].shared() {
			t.broken[v] = s
		}
	}
	f.vars = t.broken
}

func (f *flow) cases(label string, body *ast.BlockStmt, subject *sharing) {
	if f.vars == nil {
		return
	}
	t := &target{label: label}
	defer f.within(t)()
	before := f.vars
	unmatched := before
	for _, clause := range body.List {
		f.vars = maps.Clone(before)
		switch clause := clause.(type) {
		case *ast.CaseClause:
			if clause.List == nil {
				unmatched = nil
			}
			f.bind(f.info.Implicits[clause], subject)
			f.values(clause.List)
			f.statement(&ast.BlockStmt{List: clause.Body})
		case *ast.CommClause:
			unmatched = nil
			f.statement(clause.Comm)
			f.statement(&ast.BlockStmt{List: clause.Body})
		}
		t.broken = merged(t.broken, f.vars)
	}
	f.vars = merged(t.broken, unmatched)
}

func (f *flow) within(t *target) (leave func()) {
	top := f.top()
	top.targets = append(top.targets, t)
	return func() { top.targets = top.targets[:len(top.targets)-1] }
}
