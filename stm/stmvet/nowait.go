package main

import (
	"fmt"
	"go/ast"
	"go/types"
	"path/filepath"
	"slices"

	"golang.org/x/tools/go/types/typeutil"
)

// noWaitRule is the rule nowait.
type noWaitRule struct{ *vet }

// run reports the calls of Peek and Commit whose body can retry.
func (c noWaitRule) run() {
	for cur := range c.files.Preorder((*ast.CallExpr)(nil)) {
		call := cur.Node().(*ast.CallExpr)
		entry := typeutil.StaticCallee(c.info, call)
		if !c.isEngine(entry, "Peek", "Commit") || len(call.Args) != 2 {
			continue
		}
		retry := c.retryIn(call.Args[1], map[*types.Func]bool{})
		if retry == nil {
			continue
		}
		at := c.position(retry.Pos())
		c.report(finding{
			pos: call.Pos(), rule: ruleNoWait,
			what: fmt.Sprintf("the body of stm.%s can wait, by %s (%s:%d)", entry.Name(), retry.Name, filepath.Base(at.Filename), at.Line),
		})
	}
}

// isEngine reports whether f, which may be nil, is a function or method of stm with one of the names.
func (c noWaitRule) isEngine(f *types.Func, names ...string) bool {
	return f != nil && f.Pkg() != nil && f.Pkg().Path() == c.lib.path && slices.Contains(names, f.Name())
}

// retryIn returns the first mention of Retry or Check in some code, or in the functions of this package
// that the code names. It returns nil if there is none.
func (c noWaitRule) retryIn(code ast.Node, visited map[*types.Func]bool) (retry *ast.Ident) {
	ast.Inspect(code, func(n ast.Node) bool {
		if retry != nil {
			return false
		}
		switch n := n.(type) {
		case *ast.CallExpr:
			// The next alternative may catch a retry, and the function of OnCommit is no part of the body.
			return !c.isEngine(typeutil.StaticCallee(c.info, n), "OrElse", "Select", "OnCommit")
		case *ast.Ident:
			f, _ := c.info.Uses[n].(*types.Func)
			if c.isEngine(f, "Retry", "Check") {
				retry = n
			} else if part := c.partOf(f); part != nil && !visited[f.Origin()] {
				visited[f.Origin()] = true
				retry = c.retryIn(part, visited)
			}
		}
		return true
	})
	return retry
}

// partOf returns the code of f if this package declares f with a transaction among its parameters, or else nil.
func (c noWaitRule) partOf(f *types.Func) *ast.BlockStmt {
	if f == nil {
		return nil
	}
	name, declared := c.defs[f.Origin()]
	if !declared {
		return nil
	}
	decl, ok := name.Parent().Node().(*ast.FuncDecl)
	if !ok || !c.takesTx(decl.Type) {
		return nil
	}
	return decl.Body
}
