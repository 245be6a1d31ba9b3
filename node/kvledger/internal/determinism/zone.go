package determinism

import (
	"go/ast"
	"strings"
)

// comparesInstants lists the methods of time.Time in which neither operand's zone matters.
const comparesInstants = "Before After Equal Compare Sub"

// ignoresZone reports whether the zone of this machine, which a call gives its result, has no effect.
func (p *program) ignoresZone(call *ast.CallExpr, name string) bool {
	if name != "time.Parse" {
		return strings.HasPrefix(name, "time.Unix") && p.usesOnlyInstant(call, map[ast.Expr]bool{})
	}
	layouts, complete := p.texts(call.Args[0])
	layout := strings.Join(layouts, " ")
	if !complete || strings.Contains(layout, "MST") { // Parse looks an abbreviation up in the local zone
		return false
	}
	hasOffset := strings.Contains(layout, "Z07") || strings.Contains(layout, "-07")
	return !hasOffset || p.usesOnlyInstant(call, map[ast.Expr]bool{})
}

// usesOnlyInstant follows a time through local variables, to methods that do not read its zone.
func (p *program) usesOnlyInstant(t ast.Expr, seen map[ast.Expr]bool) bool {
	if seen[t] {
		return true
	}
	seen[t] = true
	switch user := p.parents[t].(type) {
	case *ast.ParenExpr:
		return p.usesOnlyInstant(user, seen)
	case *ast.CallExpr:
		return isAnyOf(p.name(user.Fun), "time.Time", comparesInstants)
	case *ast.SelectorExpr:
		if call := p.callOf(user); call != nil && isAnyOf(p.name(user), "time.Time", "Add Round Truncate") {
			return p.usesOnlyInstant(call, seen)
		}
		return isAnyOf(p.name(user), "time.Time", "UTC In Unix* IsZero "+comparesInstants)
	case *ast.AssignStmt:
		if user.Lhs[0] == t {
			return true
		}
		function := p.enclosing(user)
		v := p.variable(user.Lhs[0])
		// A named result leaves the function without a further use.
		if user.Rhs[0] != t || !declaredIn(v, bodyOf(function)) {
			return false
		}
		return all(p.uses[v], func(use *ast.Ident) bool { return p.usesOnlyInstant(use, seen) })
	}
	return false
}

func bodyOf(function ast.Node) *ast.BlockStmt {
	if declared, ok := function.(*ast.FuncDecl); ok {
		return declared.Body
	}
	return function.(*ast.FuncLit).Body
}
