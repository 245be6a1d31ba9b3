package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/ast/inspector"
	"golang.org/x/tools/go/types/typeutil"
)

// deferRule is the rule defer.
type deferRule struct{ *vet }

// run reports tasks that alone release what their starter has taken. A cancelled scope does not run
// them. Tests may: what they lose then, they lose at their end.
func (c deferRule) run() {
	for cur := range c.files.Preorder((*ast.DeferStmt)(nil)) {
		task, ok := enclosingFunc(cur)
		if !ok || !c.isTask(task) || strings.HasSuffix(c.position(cur.Node().Pos()).Filename, "_test.go") {
			continue
		}
		for n := range ast.Preorder(cur.Node()) {
			thing, verb := c.operand(n)
			if releases(verb) && c.takenBefore(task, cur.Node(), thing, verb) && !c.releasedElsewhere(task, thing) {
				c.report(finding{
					pos: n.Pos(), rule: ruleDefer,
					what: "only this task releases " + types.ExprString(thing) + ", and a cancelled scope does not run it",
				})
			}
		}
	}
}

func enclosingFunc(cur inspector.Cursor) (inspector.Cursor, bool) {
	for f := range cur.Parent().Enclosing((*ast.FuncDecl)(nil), (*ast.FuncLit)(nil)) {
		return f, true
	}
	return cur, false
}

// outermostFunc returns the function that has a literal among its code, or the literal itself.
func outermostFunc(f inspector.Cursor) inspector.Cursor {
	for outer, ok := f, true; ok; outer, ok = enclosingFunc(outer) {
		f = outer
	}
	return f
}

// isTask reports whether f is a literal that is given to Scope.Go or Fork.
func (c deferRule) isTask(f inspector.Cursor) bool {
	name := c.registryFunc(f.Parent().Node())
	return name == "Go" || name == "Fork"
}

// registryFunc returns the name of the function or method of package registry that n calls, or "".
func (c deferRule) registryFunc(n ast.Node) string {
	if call, ok := n.(*ast.CallExpr); ok {
		if f, ok := typeutil.Callee(c.info, call).(*types.Func); ok && f.Pkg() != nil && c.lib.key(f.Pkg()) == "~/registry" {
			return f.Name()
		}
	}
	return ""
}

// The verbs of a channel that serves as a semaphore.
const (
	verbSend    = "send"
	verbReceive = "receive"
)

// operand returns what a method call, a send or a receive acts on, and the method's name or a verb.
func (c deferRule) operand(n ast.Node) (thing ast.Expr, verb string) {
	switch n := n.(type) {
	case *ast.SelectorExpr:
		if s := c.info.Selections[n]; s != nil && s.Kind() == types.MethodVal {
			return n.X, n.Sel.Name
		}
	case *ast.SendStmt:
		return n.Chan, verbSend
	case *ast.UnaryExpr:
		if n.Op == token.ARROW {
			return n.X, verbReceive
		}
	}
	return nil, ""
}

func releases(verb string) bool {
	return slices.Contains([]string{"Close", "Reset", "Release", "Unlock", "RUnlock", "Done", verbReceive}, verb)
}

func takes(verb string) bool {
	return slices.Contains([]string{"Acquire", "TryAcquire", "Lock", "TryLock", "RLock", "TryRLock", "Add", verbSend}, verb)
}

// takenBefore reports whether the task's starter has taken the thing that the statement deferred releases with verb.
func (c deferRule) takenBefore(task inspector.Cursor, deferred ast.Node, thing ast.Expr, verb string) bool {
	starter, ok := enclosingFunc(task)
	root, t := c.owner(thing), c.info.TypeOf(thing)
	if !ok || !c.outside(task.Node(), root) || is(t, c.lib.prefix+"registry", "Handle") {
		return false
	}
	if verb != "Close" && verb != "Reset" && (verb != "Release" || hasMethod(t, "Acquire")) { // a permit, a lock or a count
		inTask := func(n ast.Node) bool { return n.Pos() > task.Node().Pos() && n.Pos() < deferred.End() }
		earlier := func(n ast.Node) bool { return n.Pos() < task.Node().Pos() }
		return c.hasVerb(starter, thing, takes, earlier) && !c.hasVerb(starter, thing, takes, inTask)
	}
	// A queue, a timer or a pool has such methods too, but holds nothing while no task uses it.
	holds := verb == "Release" || hasMethod(t, "Read") || hasMethod(t, "Write") || hasMethod(t, "Accept")
	return holds && c.isLocal(outermostFunc(starter), root)
}

// isLocal reports whether v is a parameter or a variable of f. The receiver is none: its fields have an owner.
func (c deferRule) isLocal(f inspector.Cursor, v types.Object) bool {
	if decl, ok := f.Node().(*ast.FuncDecl); ok && decl.Recv != nil && !c.outside(decl.Recv, v) {
		return false
	}
	return !c.outside(f.Node(), v)
}

// hasVerb reports whether code has a wanted verb on thing, at a place that where accepts.
func (c deferRule) hasVerb(code inspector.Cursor, thing ast.Expr, wanted func(verb string) bool, where func(ast.Node) bool) bool {
	for n := range ast.Preorder(code.Node()) {
		if other, verb := c.operand(n); wanted(verb) && c.sameThing(other, thing) && where(n) {
			return true
		}
	}
	return false
}

// releasedElsewhere reports whether thing is released even if the task does not run: by a scope, by a deferred call or
// a callback, or below the start of the task. A plain release above it belongs to a path that starts no task.
func (c deferRule) releasedElsewhere(task inspector.Cursor, thing ast.Expr) bool {
	starter, _ := enclosingFunc(task)
	for cur := range outermostFunc(starter).Preorder() {
		n := cur.Node()
		if task.Contains(cur) {
			continue
		}
		if c.givesToScope(n, thing) {
			return true
		}
		other, verb := c.operand(n)
		if !releases(verb) || !c.sameThing(other, thing) {
			continue
		}
		in, _ := enclosingFunc(cur)
		if c.isTask(in) && !in.Contains(task) { // that one may not run either
			continue
		}
		if n.Pos() > task.Node().End() || !in.Contains(task) || isDeferred(cur) {
			return true
		}
	}
	return false
}

// givesToScope reports whether n passes thing to Acquire, or gets it from a Handle.
func (c deferRule) givesToScope(n ast.Node, thing ast.Expr) bool {
	root := c.owner(thing)
	if assign, ok := n.(*ast.AssignStmt); ok {
		return c.registryFunc(assign.Rhs[0]) == "Value" && c.owner(assign.Lhs[0]) == root
	}
	return c.registryFunc(n) == "Acquire" && slices.ContainsFunc(c.uses[root], func(use inspector.Cursor) bool {
		return n.Pos() <= use.Node().Pos() && use.Node().Pos() < n.End()
	})
}

func isDeferred(cur inspector.Cursor) bool {
	_, ok := cur.Parent().Parent().Node().(*ast.DeferStmt)
	return ok
}

func (c deferRule) sameThing(a, b ast.Expr) bool {
	return c.owner(a) == c.owner(b) && types.ExprString(a) == types.ExprString(b)
}

func hasMethod(t types.Type, name string) bool {
	obj, _, _ := types.LookupFieldOrMethod(t, true, nil, name)
	_, ok := obj.(*types.Func)
	return ok
}
