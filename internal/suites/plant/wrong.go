package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// comparisonSites moves the boundary of an ordering by one: < and <= swap, and so do > and >=.
func comparisonSites(comparison *ast.BinaryExpr, info *types.Info) []site {
	function := map[token.Token]string{token.LSS: "Less", token.LEQ: "AtMost", token.GTR: "Greater", token.GEQ: "AtLeast"}[comparison.Op]
	if function == "" || mayBeConstant(comparison, info) {
		return nil
	}
	operatorEnd := comparison.OpPos + token.Pos(len(comparison.Op.String()))
	return []site{{
		kind:     "comparison",
		node:     comparison,
		before:   "toggle." + function + "(%s, ",
		after:    ") == true", // untyped, like the comparison
		replaced: span{comparison.OpPos, operatorEnd},
		with:     ",",
	}}
}

// clampSites takes one bound at a time from a call of min or max. The bounds are the constant operands,
// or all operands if none is constant.
func clampSites(call *ast.CallExpr, info *types.Info) []site {
	name, _ := call.Fun.(*ast.Ident)
	builtin, isBuiltin := info.Uses[name].(*types.Builtin)
	if !isBuiltin || len(call.Args) < 2 {
		return nil
	}
	function := map[string]string{"min": "Min", "max": "Max"}[builtin.Name()]
	if function == "" || mayBeConstant(call, info) {
		return nil
	}
	hasConstant := slices.ContainsFunc(call.Args, func(operand ast.Expr) bool { return mayBeConstant(operand, info) })
	bounds := make([]ast.Expr, len(call.Args))
	for i, operand := range call.Args {
		if !hasConstant || mayBeConstant(operand, info) {
			bounds[i] = operand
		}
	}
	return []site{{
		kind:     "clamp",
		node:     call,
		before:   "toggle." + function + "([]string{%s}, ",
		replaced: span{call.Pos(), call.Lparen + 1},
		bounds:   bounds,
	}}
}

// mayBeConstant reports whether an expression may be constant, or take its type from its context. A call
// in its place might not compile. Imports are not read, so every imported name may be a constant.
func mayBeConstant(expression ast.Expr, info *types.Info) bool {
	switch expression := ast.Unparen(expression).(type) {
	case *ast.BasicLit:
		return true
	case *ast.Ident:
		_, isConstant := info.Uses[expression].(*types.Const)
		return isConstant
	case *ast.SelectorExpr:
		name, isName := expression.X.(*ast.Ident)
		_, isVariable := info.Uses[name].(*types.Var)
		return isName && !isVariable
	case *ast.UnaryExpr:
		return mayBeConstant(expression.X, info)
	case *ast.BinaryExpr:
		isShift := expression.Op == token.SHL || expression.Op == token.SHR // has the type of its left operand
		return mayBeConstant(expression.X, info) && (isShift || mayBeConstant(expression.Y, info))
	case *ast.CallExpr:
		name, _ := expression.Fun.(*ast.Ident)
		builtin, isBuiltin := info.Uses[name].(*types.Builtin)
		if isBuiltin && (builtin.Name() == "min" || builtin.Name() == "max") {
			return !slices.ContainsFunc(expression.Args, func(operand ast.Expr) bool { return !mayBeConstant(operand, info) })
		}
		return info.Types[expression].Value != nil
	}
	return false
}

// inversionSites inverts a condition that tests the result of a verification, or decides whether one runs.
func inversionSites(setup ast.Stmt, condition ast.Expr, body []ast.Stmt) []site {
	if !verifies(condition) && !testsVerification(setup, condition) && !slices.ContainsFunc(body, startsVerification) {
		return nil
	}
	return []site{{kind: "inversion", node: condition, before: "toggle.Invert(%s, ", after: ")"}}
}

// testsVerification reports whether a condition reads the last result of a verification in setup.
func testsVerification(setup ast.Stmt, condition ast.Expr) bool {
	assignment, assigns := setup.(*ast.AssignStmt)
	if !assigns || !verifies(assignment.Rhs[0]) {
		return false
	}
	result := types.ExprString(assignment.Lhs[len(assignment.Lhs)-1])
	return contains(condition, func(expression ast.Expr) bool { return types.ExprString(expression) == result })
}

// startsVerification reports whether a statement verifies before it enters a block of its own.
func startsVerification(statement ast.Stmt) bool {
	switch statement := statement.(type) {
	case *ast.ExprStmt, *ast.AssignStmt, *ast.ReturnStmt:
		return verifies(statement)
	case *ast.IfStmt:
		return startsVerification(statement.Init) || verifies(statement.Cond)
	}
	return false
}

func verifies(node ast.Node) bool { return contains(node, isVerification) }

func isVerification(expression ast.Expr) bool {
	return calls(expression, verificationName) && !calls(expression, lookalikeName)
}
