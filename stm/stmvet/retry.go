package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/ast/edge"
	"golang.org/x/tools/go/ast/inspector"
	"golang.org/x/tools/go/types/typeutil"
)

// retryRule is the rule retry.
type retryRule struct{ *vet }

// run reports bodies that go on after the ErrRetry of a primitive. By then the transaction can only wait.
func (c retryRule) run() {
	for cur := range c.files.Preorder((*ast.SelectorExpr)(nil)) {
		if !c.isErrRetry(cur.Node()) {
			continue
		}
		test, err, holds := c.retryTest(cur)
		if err == nil {
			continue
		}
		if call := c.primitiveOf(test, err); call != nil && c.handles(test, holds, c.owner(err)) {
			c.report(finding{
				pos: cur.Node().Pos(), rule: ruleRetry,
				what: "the ErrRetry of " + types.ExprString(call.Fun) + " is handled, but the transaction waits anyway",
			})
		}
	}
}

func (c retryRule) isErrRetry(n ast.Node) bool {
	sel, ok := n.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	v, ok := c.info.Uses[sel.Sel].(*types.Var)
	return ok && v.Name() == "ErrRetry" && v.Pkg() != nil && v.Pkg().Path() == c.lib.path
}

// retryTest returns the test that a mention of ErrRetry belongs to, the error that it examines, and whether it holds
// for ErrRetry. The error is nil if the mention is no test.
func (c retryRule) retryTest(mention inspector.Cursor) (test inspector.Cursor, err ast.Expr, holds bool) {
	test = mention.Parent()
	switch n := test.Node().(type) {
	case *ast.BinaryExpr: // == or !=
		if err = n.X; err == mention.Node() {
			err = n.Y
		}
		return test, err, n.Op == token.EQL
	case *ast.CallExpr:
		if f, ok := typeutil.Callee(c.info, n).(*types.Func); ok && f.FullName() == "errors.Is" {
			return test, n.Args[0], true
		}
	case *ast.CaseClause:
		if s, ok := test.Parent().Parent().Node().(*ast.SwitchStmt); ok {
			return mention, s.Tag, true
		}
	}
	return test, nil, false
}

// primitiveOf returns the call of a primitive that has made err, or nil. Of a variable, the last assignment
// above the test counts.
func (c retryRule) primitiveOf(test inspector.Cursor, err ast.Expr) *ast.CallExpr {
	source := ast.Unparen(err)
	if id, ok := source.(*ast.Ident); ok {
		obj := c.info.Uses[id]
		mentions := c.uses[obj]
		if def, ok := c.defs[obj]; ok {
			mentions = append([]inspector.Cursor{def}, mentions...)
		}
		for _, at := range mentions {
			kind, i := at.ParentEdge()
			if assign, ok := at.Parent().Node().(*ast.AssignStmt); ok && kind == edge.AssignStmt_Lhs && assign.End() <= id.Pos() {
				source = assign.Rhs[min(i, len(assign.Rhs)-1)]
			}
		}
	}
	call, ok := source.(*ast.CallExpr)
	if !ok || c.placeOf(test).kind != body {
		return nil
	}
	f, ok := typeutil.Callee(c.info, call).(*types.Func)
	if !ok || f.Pkg() == nil || !f.Exported() || !slices.ContainsFunc(call.Args, c.isTxValue) {
		return nil
	}
	if key := c.lib.key(f.Pkg()); strings.HasPrefix(key, "~/sync/") || key == "~/stm" && f.Name() == "Select" {
		return call
	}
	return nil
}

func (c retryRule) isTxValue(e ast.Expr) bool { return c.lib.isTx(c.info.TypeOf(e)) }

// handles reports whether the code that a test leads to for ErrRetry does anything but pass that on.
func (c retryRule) handles(test inspector.Cursor, holds bool, err types.Object) bool {
	for {
		parent := test.Parent()
		switch n := parent.Node().(type) {
		case *ast.ParenExpr, *ast.BinaryExpr: // && or ||, whose other operands are taken to agree
		case *ast.UnaryExpr:
			holds = !holds
		case *ast.ReturnStmt, *ast.AssignStmt: // the answer is lost with the run
			return true
		case *ast.CaseClause:
			return holds && c.goesOn(slices.Concat(n.Body, after(parent.Parent().Parent())), err)
		case *ast.IfStmt:
			var taken []ast.Stmt
			if holds {
				taken = n.Body.List
			} else if block, ok := n.Else.(*ast.BlockStmt); ok {
				taken = block.List
			} else if n.Else != nil {
				taken = []ast.Stmt{n.Else}
			}
			return c.goesOn(slices.Concat(taken, after(parent)), err)
		default:
			return false
		}
		test = parent
	}
}

// after returns the statements that follow one in its block.
func after(stmt inspector.Cursor) (rest []ast.Stmt) {
	for next, ok := stmt.NextSibling(); ok; next, ok = next.NextSibling() {
		if s, isStmt := next.Node().(ast.Stmt); isStmt {
			rest = append(rest, s)
		}
	}
	return rest
}

// goesOn reports whether statements use the transaction, return or leave a loop before one of them may pass the retry on.
func (c retryRule) goesOn(stmts []ast.Stmt, err types.Object) bool {
	for _, stmt := range stmts {
		passes, acts := false, false
		ast.Inspect(stmt, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.ReturnStmt:
				acts, passes = true, passes || len(n.Results) == 0 || c.mentionsRetry(n, err)
			case *ast.BranchStmt:
				acts = true
			case *ast.SelectorExpr:
				passes = passes || c.isTxValue(n.X) && (n.Sel.Name == "Retry" || n.Sel.Name == "Check")
			case *ast.Ident:
				acts = acts || c.info.Uses[n] != nil && c.isTxValue(n)
			}
			return true
		})
		if passes || acts {
			return !passes
		}
	}
	return false
}

func (c retryRule) mentionsRetry(code ast.Node, err types.Object) bool {
	for n := range ast.Preorder(code) {
		if id, ok := n.(*ast.Ident); ok && err != nil && c.info.Uses[id] == err || c.isErrRetry(n) {
			return true
		}
	}
	return false
}
