package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
)

// The names by which checks are recognized.
var (
	refusalName      = regexp.MustCompile(`^(Errorf|errors\.New)$|^[eE]rr[A-Z]|[a-z]Error$|^(?i:violat|refus|reject|invalid|corrupt|malformed|ban$)`)
	verificationName = regexp.MustCompile(`(?i)verif|^check|^valid(ate|$)|^isValid|authori[sz]e`)
	lookalikeName    = regexp.MustCompile(`^[cC]heck(point|sum|out)`)
	errorName        = regexp.MustCompile(`^(err|errors|cause|Cause)$|Err$`)
	iterationName    = regexp.MustCompile(`^(yield|visit)$`)
	boundName        = regexp.MustCompile(`^max.|Max|[lL]imit`)
	syncName         = regexp.MustCompile(`^Sync(Data)?$`)
	releaseName      = regexp.MustCompile(`^([rR]elease|[uU]npin)$`)
)

// site is a check in a syntax tree. Its switch goes before and after the node.
type site struct {
	kind          string
	node          ast.Node
	before, after string // %s in before stands for the quoted names of the checks
	replaced      span   // a part of the node that gives way to the text with
	with          string
	bounds        []ast.Expr // of a clamp, which has a check for each that is not nil
}

type span struct{ start, end token.Pos }

// sitesOf returns the checks in a function. Of two on the same node, the first encloses the second.
func sitesOf(function *ast.FuncDecl, info *types.Info) []site {
	var sites []site
	ast.PreorderStack(function, nil, func(node ast.Node, stack []ast.Node) bool {
		switch node := node.(type) {
		case *ast.ArrayType:
			return false // its length must stay constant
		case *ast.GenDecl:
			return node.Tok != token.CONST
		case *ast.BlockStmt:
			sites = append(sites, statementSites(node.List, innermostFunction(stack))...)
		case *ast.CaseClause:
			sites = append(sites, statementSites(node.Body, innermostFunction(stack))...)
		case *ast.CommClause:
			sites = append(sites, statementSites(node.Body, innermostFunction(stack))...)
		case *ast.AssignStmt:
			sites = append(sites, durableSites(node.Rhs)...)
		case *ast.BinaryExpr:
			sites = append(sites, comparisonSites(node, info)...)
		case *ast.CallExpr:
			sites = append(sites, durableSites(node.Args)...)
			sites = append(sites, clampSites(node, info)...)
			// A sync takes at most a context. Package event has another function of that name.
			if calls(node, syncName) && len(node.Args) <= 1 {
				sites = append(sites, site{kind: "sync", node: node, before: "toggle.Call(%s, func() error { return ", after: " })"})
			}
		}
		return true
	})
	return sites
}

// innermostFunction returns the type of the last function on a stack that begins with a declaration.
func innermostFunction(stack []ast.Node) *ast.FuncType {
	for _, node := range slices.Backward(stack) {
		if literal, isLiteral := node.(*ast.FuncLit); isLiteral {
			return literal.Type
		}
	}
	return stack[0].(*ast.FuncDecl).Type
}

func durableSites(values []ast.Expr) (sites []site) {
	for _, value := range values {
		if types.ExprString(value) == "store.Durable" {
			sites = append(sites, site{kind: "sync", node: value, before: "toggle.Pick(%s, ", after: ", store.Visible)"})
		}
	}
	return sites
}

func statementSites(statements []ast.Stmt, function *ast.FuncType) (sites []site) {
	var previous ast.Stmt
	for i, statement := range statements {
		following := statements[i+1:]
		sites = append(sites, caseSites(statement, function, len(following) == 0)...)
		releases := false
		switch statement := statement.(type) {
		case *ast.ExprStmt:
			releases = calls(statement.X, releaseName)
		case *ast.DeferStmt:
			releases = calls(statement.Call, releaseName)
		case *ast.IfStmt:
			sites = append(sites, ifSites(previous, statement, following)...)
		case *ast.SwitchStmt:
			sites = append(sites, switchSites(previous, statement)...)
		}
		if releases {
			sites = append(sites, site{kind: "release", node: statement, before: "if toggle.When(%s, true) { ", after: " }"})
		}
		previous = statement
	}
	return sites
}

func ifSites(setup ast.Stmt, statement *ast.IfStmt, following []ast.Stmt) []site {
	if statement.Init != nil {
		setup = statement.Init
	}
	sites := slices.Concat(
		inversionSites(setup, statement.Cond, statement.Body.List),
		conditionSites(setup, statement.Cond, statement.Body.List),
		elseSites(statement, following),
	)
	if next, ok := statement.Else.(*ast.IfStmt); ok {
		sites = append(sites, ifSites(setup, next, following)...)
	}
	return sites
}

func switchSites(setup ast.Stmt, statement *ast.SwitchStmt) (sites []site) {
	if statement.Tag != nil {
		return nil
	}
	if statement.Init != nil {
		setup = statement.Init
	}
	for _, clause := range statement.Body.List {
		clause := clause.(*ast.CaseClause)
		for _, condition := range clause.List {
			sites = append(sites, inversionSites(setup, condition, clause.Body)...)
			sites = append(sites, conditionSites(setup, condition, clause.Body)...)
		}
	}
	return sites
}

// conditionSites returns the checks among the alternatives of a condition. The statement setup runs
// before the condition, and body runs if it holds.
func conditionSites(setup ast.Stmt, condition ast.Expr, body []ast.Stmt) []site {
	binary, isBinary := ast.Unparen(condition).(*ast.BinaryExpr)
	if isBinary && binary.Op == token.LOR {
		return append(conditionSites(setup, binary.X, body), conditionSites(setup, binary.Y, body)...)
	}
	var kind string
	switch {
	case mentions(condition, iterationName): // such an error only ends a loop
	case onlyTestsErrors(condition):
		assignment, assigns := setup.(*ast.AssignStmt)
		if assigns && isBinary && binary.Op == token.NEQ && calls(assignment.Rhs[0], verificationName) {
			kind = "verification"
		}
	case slices.ContainsFunc(body, refuses):
		kind = "refusal"
	case !leaves(body):
	case isFailedVerification(condition):
		kind = "verification"
	case isBinary && (binary.Op == token.GTR || binary.Op == token.GEQ) && mentions(binary.Y, boundName):
		kind = "bound"
	case drops(body):
		kind = "drop"
	}
	if kind == "" {
		return nil
	}
	return []site{{kind: kind, node: condition, before: "toggle.When(%s, ", after: ")"}}
}

// onlyTestsErrors reports whether a condition looks at nothing but errors that arose elsewhere.
func onlyTestsErrors(condition ast.Expr) bool {
	binary, isBinary := ast.Unparen(condition).(*ast.BinaryExpr)
	if isBinary && binary.Op == token.LAND {
		return isFailure(binary.X) || isFailure(binary.Y)
	}
	return mentions(condition, errorName)
}

func isFailure(condition ast.Expr) bool {
	binary, isBinary := ast.Unparen(condition).(*ast.BinaryExpr)
	return onlyTestsErrors(condition) && (!isBinary || binary.Op != token.EQL)
}

func isFailedVerification(condition ast.Expr) bool {
	switch condition := ast.Unparen(condition).(type) {
	case *ast.UnaryExpr:
		return calls(condition.X, verificationName)
	case *ast.BinaryExpr:
		if condition.Op == token.LAND {
			return isFailedVerification(condition.X) || isFailedVerification(condition.Y)
		}
		return condition.Op == token.NEQ && calls(condition.X, verificationName)
	}
	return false
}

// refuses reports whether a statement makes an error or names a sentinel. A panic is no refusal.
func refuses(statement ast.Stmt) bool {
	switch statement := statement.(type) {
	case *ast.ReturnStmt, *ast.AssignStmt:
		return mentions(statement, refusalName)
	case *ast.ExprStmt:
		call, isCall := statement.X.(*ast.CallExpr)
		return isCall && types.ExprString(call.Fun) != "panic" && mentions(call, refusalName)
	}
	return false
}

func leaves(body []ast.Stmt) bool {
	if len(body) == 0 {
		return false
	}
	switch body[len(body)-1].(type) {
	case *ast.ReturnStmt, *ast.BranchStmt:
		return true
	}
	return false
}

// calls reports whether an expression is a call of a function or method with such a name.
func calls(expression ast.Expr, name *regexp.Regexp) bool {
	call, isCall := ast.Unparen(expression).(*ast.CallExpr)
	if !isCall {
		return false
	}
	switch function := call.Fun.(type) {
	case *ast.Ident:
		return name.MatchString(function.Name)
	case *ast.SelectorExpr:
		return name.MatchString(function.Sel.Name)
	}
	return false
}

// mentions reports whether a node has such a name, outside of function literals.
func mentions(node ast.Node, name *regexp.Regexp) bool {
	return contains(node, func(expression ast.Expr) bool {
		switch expression.(type) {
		case *ast.SelectorExpr, *ast.Ident:
			return name.MatchString(types.ExprString(expression))
		}
		return false
	})
}

// contains reports whether a node has an expression that matches, outside of function literals.
func contains(node ast.Node, matches func(ast.Expr) bool) (found bool) {
	ast.Inspect(node, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncLit:
			return false
		case ast.Expr:
			found = found || matches(node)
		}
		return !found
	})
	return found
}
