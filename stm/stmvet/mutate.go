package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"slices"

	"golang.org/x/tools/go/analysis"
)

// Bounds on the calls that are followed from one function.
const (
	callDepthMax = 6
	callsMax     = 2000
)

// flow applies the rule mutate. It steps through a function in the order of execution, and into
// the functions of the same package that it calls, tracking the sharing of each variable.
type flow struct {
	*vet
	vars     variables
	stack    []*frame
	followed int // calls, from the current function
	reported map[token.Pos]bool
}

// frame is one call that a flow follows.
type frame struct {
	caller   *frame
	site     ast.Expr // names the declared function in the caller; nil for a literal
	typ      *ast.FuncType
	results  []*sharing
	returned variables
	targets  []*target          // the enclosing loops and switches
	sets     map[string]lastSet // by the text of the Var
}

// mutations reports writes through values that were read from Vars.
func (c *vet) mutations() {
	reported := map[token.Pos]bool{}
	for cur := range c.files.Preorder((*ast.FuncDecl)(nil), (*ast.FuncLit)(nil)) {
		f := &flow{vet: c, vars: variables{}, reported: reported}
		switch n := cur.Node().(type) {
		case *ast.FuncDecl:
			f.enter(nil, n.Type, n.Body, nil)
		case *ast.FuncLit:
			f.enter(nil, n.Type, n.Body, nil)
		}
	}
}

func (f *flow) top() *frame { return f.stack[len(f.stack)-1] }

// enter follows a call and returns its results.
func (f *flow) enter(site ast.Expr, typ *ast.FuncType, body *ast.BlockStmt, args []*sharing) []*sharing {
	if !f.canEnter(typ, body) {
		return nil
	}
	f.followed++
	called := &frame{site: site, typ: typ, results: make([]*sharing, typ.Results.NumFields()), sets: map[string]lastSet{}}
	if len(f.stack) > 0 {
		called.caller = f.top()
	}
	before := maps.Clone(f.vars)
	for i, param := range f.declared(typ.Params) {
		f.bind(param, nth(args, i))
	}
	for _, result := range f.declared(typ.Results) {
		f.bind(result, nil)
	}
	f.stack = append(f.stack, called)
	f.statement(body)
	f.stack = f.stack[:len(f.stack)-1]
	f.vars = merged(f.vars, called.returned)
	if f.vars == nil { // it never returns, but the caller is in the middle of an expression
		f.vars = before
	}
	return called.results
}

func (f *flow) canEnter(typ *ast.FuncType, body *ast.BlockStmt) bool {
	recursive := slices.ContainsFunc(f.stack, func(on *frame) bool { return on.typ == typ })
	return body != nil && !recursive && len(f.stack) <= callDepthMax && f.followed < callsMax
}

func (f *flow) declared(list *ast.FieldList) (objects []types.Object) {
	if list == nil {
		return nil
	}
	for _, field := range list.List {
		for _, name := range field.Names {
			objects = append(objects, f.info.Defs[name])
		}
	}
	return objects
}

func (f *flow) bind(v types.Object, s *sharing) {
	if s == nil || v == nil {
		delete(f.vars, v)
		return
	}
	f.vars[v] = s
}

func nth(values []*sharing, i int) *sharing {
	if i < len(values) {
		return values[i]
	}
	return nil
}

// written reports a write to shared memory. If a helper was given that memory, the fault is with
// its caller, since other callers may pass it values of their own.
func (f *flow) written(memory *sharing, at ast.Node, how, instead string, fix []analysis.TextEdit) {
	found := finding{pos: at.Pos(), rule: ruleMutate, what: how + " changes a value that transactions share", instead: instead, fix: fix}
	reader := memory.readIn
	for !slices.Contains(f.stack, reader) {
		reader = reader.caller
	}
	place := f.position(at.Pos())
	for _, called := range f.stack[slices.Index(f.stack, reader)+1:] {
		if called.site != nil {
			found = finding{
				pos: called.site.Pos(), rule: ruleMutate, instead: "give it a copy, or let it make one",
				what: fmt.Sprintf("%s changes a value that transactions share, by %s (%s:%d)",
					types.ExprString(called.site), how, filepath.Base(place.Filename), place.Line),
			}
			break
		}
	}
	if !f.excuses.covers(place) && !f.reported[found.pos] {
		f.reported[found.pos] = true
		f.report(found)
	}
}
