package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// elseSites returns the requirements of an if statement whose other path is a refusal. That path is the
// else branch, or the first of the statements that follow if the body leaves.
func elseSites(statement *ast.IfStmt, following []ast.Stmt) []site {
	var otherwise []ast.Stmt
	switch branch := statement.Else.(type) {
	case *ast.BlockStmt:
		otherwise = branch.List
	case nil:
		if leaves(statement.Body.List) && len(following) > 0 && isReturn(following[0]) {
			otherwise = following[:1]
		}
	}
	if !slices.ContainsFunc(otherwise, refuses) || slices.ContainsFunc(statement.Body.List, refuses) {
		return nil // with two refusals, the condition only chooses the message
	}
	return requirementSites(statement.Cond)
}

func requirementSites(condition ast.Expr) []site {
	binary, isBinary := ast.Unparen(condition).(*ast.BinaryExpr)
	if isBinary && binary.Op == token.LAND {
		return append(requirementSites(binary.X), requirementSites(binary.Y)...)
	}
	if onlyTestsErrors(condition) {
		return nil
	}
	return []site{{kind: "else", node: condition, before: "toggle.Unless(%s, ", after: ")"}}
}

// caseSites returns the refusals in the clauses of a switch or select that have no condition to disable.
// The statement lies in the given function, and isLast tells whether it ends its block.
func caseSites(statement ast.Stmt, function *ast.FuncType, isLast bool) (sites []site) {
	for _, body := range clausesWithoutCondition(statement) {
		for _, refusal := range body {
			if refuses(refusal) {
				sites = append(sites, omissionSites(refusal, function, isLast)...)
			}
		}
	}
	return sites
}

func clausesWithoutCondition(statement ast.Stmt) (bodies [][]ast.Stmt) {
	switch statement := statement.(type) {
	case *ast.SwitchStmt:
		for _, clause := range statement.Body.List {
			clause := clause.(*ast.CaseClause)
			if statement.Tag != nil || clause.List == nil {
				bodies = append(bodies, clause.Body)
			}
		}
	case *ast.TypeSwitchStmt:
		for _, clause := range statement.Body.List {
			bodies = append(bodies, clause.(*ast.CaseClause).Body)
		}
	case *ast.SelectStmt:
		for _, clause := range statement.Body.List {
			bodies = append(bodies, clause.(*ast.CommClause).Body)
		}
	}
	return bodies
}

// omissionSites skips a refusal. A return that the compiler may require stays, and returns no error.
func omissionSites(refusal ast.Stmt, function *ast.FuncType, mayEndFunction bool) []site {
	switch refusal := refusal.(type) {
	case *ast.AssignStmt:
		if refusal.Tok == token.DEFINE {
			return nil // later statements need the variable
		}
	case *ast.ReturnStmt:
		if mayEndFunction {
			return returnedErrorSites(refusal, function.Results)
		}
	}
	return []site{{kind: "case", node: refusal, before: "if toggle.When(%s, true) { ", after: " }"}}
}

func returnedErrorSites(refusal *ast.ReturnStmt, results *ast.FieldList) []site {
	if len(refusal.Results) != results.NumFields() || types.ExprString(results.List[len(results.List)-1].Type) != "error" {
		return nil // no operand is an error on its own
	}
	failure := refusal.Results[len(refusal.Results)-1]
	if !mentions(failure, refusalName) {
		return nil // the refusal is in another operand
	}
	return []site{{kind: "case", node: failure, before: "toggle.Pick[error](%s, ", after: ", nil)"}}
}

// drops reports whether a body only continues a loop, or returns nothing but zero values.
func drops(body []ast.Stmt) bool {
	if len(body) != 1 {
		return false
	}
	switch statement := body[0].(type) {
	case *ast.BranchStmt:
		return statement.Tok == token.CONTINUE
	case *ast.ReturnStmt:
		return !slices.ContainsFunc(statement.Results, func(result ast.Expr) bool { return !isZero(result) })
	}
	return false
}

func isZero(value ast.Expr) bool {
	if literal, isLiteral := value.(*ast.CompositeLit); isLiteral {
		return len(literal.Elts) == 0
	}
	return slices.Contains([]string{"nil", "false", "0", `""`, "zero"}, types.ExprString(value))
}

func isReturn(statement ast.Stmt) bool {
	_, returns := statement.(*ast.ReturnStmt)
	return returns
}
