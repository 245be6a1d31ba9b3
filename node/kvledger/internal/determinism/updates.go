package determinism

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strconv"
)

// The operations of an update, besides operators and constants.
const (
	ownEntry  = "own entry" // any change to the entry that has the loop's key, which no other step touches
	collected = "collected" // an item is added to a list, which must be sorted afterwards
	cursor    = "cursor"    // the count of such items
	checked   = "checked"   // a number is added, unless the sum would overflow
	selected  = "selected"  // the greater of two items is kept
)

// update is a change that a step of a loop makes to a result outside it. Updates of one operation commute.
type update struct {
	statement  ast.Stmt
	target     ast.Expr
	operation  string
	isConstant bool     // the operation is the value that is assigned
	item       ast.Expr // what is collected
}

// add records an update, whose operands and indexes are read.
func (l *mapLoop) add(u update, operands ...ast.Expr) bool {
	for part := u.target; part != nil; {
		switch e := ast.Unparen(part).(type) {
		case *ast.IndexExpr:
			operands = append(operands, e.Index)
			part = e.X
		case *ast.SelectorExpr:
			part = e.X
		case *ast.StarExpr:
			part = e.X
		case *ast.UnaryExpr:
			part = e.X
		case *ast.Ident:
			part = nil
		default:
			return false
		}
	}
	l.updates = append(l.updates, u)
	return all(operands, func(e ast.Expr) bool { return l.read(e) })
}

// update takes a statement that changes something outside the loop.
func (l *mapLoop) update(s ast.Stmt) bool {
	if slices.ContainsFunc(l.updates, func(u update) bool { return u.statement == s }) { // the statement before has added it
		return true
	}
	switch s := s.(type) {
	case *ast.IncDecStmt:
		return l.combine(s, s.X, token.ADD)
	case *ast.ExprStmt:
		call, name := l.called(s.X)
		if name == "delete" && len(call.Args) == 2 && l.isKey(call.Args[1]) {
			return l.add(update{statement: s, target: call.Args[0], operation: ownEntry})
		}
		if name == "delete" {
			return l.add(update{statement: s, target: call.Args[0], operation: name}, call.Args[1:]...)
		}
		return l.addBig(s, s.X)
	case *ast.AssignStmt:
		if s.Tok == token.DEFINE || len(s.Lhs) != len(s.Rhs) {
			return false
		}
		if s.Tok != token.ASSIGN { // package token lists += and the others in the order of their operators
			return l.combine(s, s.Lhs[0], s.Tok-token.ADD_ASSIGN+token.ADD, s.Rhs[0])
		}
		for i, target := range s.Lhs {
			if !l.assign(s, target, ast.Unparen(s.Rhs[i])) {
				return false
			}
		}
		return true
	}
	return false
}

// ownEntryOf returns m for the target m[key], and otherwise nil.
func (l *mapLoop) ownEntryOf(target ast.Expr) ast.Expr {
	if index, ok := target.(*ast.IndexExpr); ok && l.isKey(index.Index) {
		return index.X
	}
	return nil
}

// combine takes target = target operator operand. Integers wrap around, so an overflow does not depend on the order.
func (l *mapLoop) combine(s ast.Stmt, target ast.Expr, operator token.Token, operands ...ast.Expr) bool {
	if m := l.ownEntryOf(target); m != nil {
		return l.add(update{statement: s, target: m, operation: ownEntry}, operands...)
	}
	if operator == token.SUB {
		operator = token.ADD
	}
	switch operator {
	case token.ADD, token.MUL, token.AND, token.OR, token.XOR:
		return isInteger(l.typeOf(target)) && l.add(update{statement: s, target: target, operation: operator.String()}, operands...)
	case token.LAND, token.LOR: // these skip the operand once the result is known
		return !l.mayPanic(operands[0], l.loop) && l.add(update{statement: s, target: target, operation: operator.String()}, operands...)
	}
	return false
}

func (l *mapLoop) assign(s *ast.AssignStmt, target, value ast.Expr) bool {
	if m := l.ownEntryOf(target); m != nil {
		return l.add(update{statement: s, target: m, operation: ownEntry}, value)
	}
	if constant := l.info.Types[value].Value; constant != nil {
		return l.add(update{statement: s, target: target, operation: "= " + constant.ExactString(), isConstant: true})
	}
	if types.ExprString(value) == "struct{}{}" {
		return l.add(update{statement: s, target: target, operation: "= struct{}{}", isConstant: true})
	}
	if sum, ok := value.(*ast.BinaryExpr); ok && sameText(sum.X, target) {
		return l.combine(s, target, sum.Op, sum.Y)
	}
	if sum, ok := value.(*ast.BinaryExpr); ok && sameText(sum.Y, target) && sum.Op != token.SUB {
		return l.combine(s, target, sum.Op, sum.X)
	}
	call, name := l.called(value)
	switch {
	case name == "append" && len(call.Args) == 2 && sameText(call.Args[0], target):
		return l.variable(target) != nil && l.add(update{statement: s, target: target, operation: collected, item: call.Args[1]}, call.Args[1])
	case isAny(name, "min max"):
		others := slices.DeleteFunc(slices.Clone(call.Args), func(e ast.Expr) bool { return sameText(e, target) })
		return len(others) < len(call.Args) && l.add(update{statement: s, target: target, operation: name}, others...)
	case isAnyOf(name, "math/big.Int", "Add Sub") && len(call.Args) == 2:
		if types.ExprString(l.receiver(call.Fun)) == "new(big.Int)" && sameText(call.Args[0], target) {
			return l.add(update{statement: s, target: target, operation: "+ into a new number"}, call.Args[1])
		}
		return sameText(l.receiver(call.Fun), target) && l.addBig(s, value)
	}
	return l.fill(s, target, value)
}

// addBig takes sum.Add(sum, x) or its like.
func (l *mapLoop) addBig(s ast.Stmt, e ast.Expr) bool {
	call, name := l.called(e)
	if !isAnyOf(name, "math/big.Int", "Add Sub") || len(call.Args) != 2 {
		return false
	}
	sum := l.receiver(call.Fun)
	first := call.Args[0]
	if address, ok := first.(*ast.UnaryExpr); ok {
		first = address.X
	}
	return sameText(sum, first) && l.add(update{statement: s, target: sum, operation: token.ADD.String()}, call.Args[1])
}

// fill takes list[i] = item, where the next statement is i++.
func (l *mapLoop) fill(s ast.Stmt, target, item ast.Expr) bool {
	index, ok := target.(*ast.IndexExpr)
	next := l.following(s)
	if !ok || len(next) == 0 || !has[*types.Slice](l.typeOf(index.X)) {
		return false
	}
	step, ok := next[0].(*ast.IncDecStmt)
	return ok && step.Tok == token.INC && sameText(step.X, index.Index) && l.variable(index.X) != nil && !l.isLocal(step.X, l.loop) &&
		l.add(update{statement: step, target: step.X, operation: cursor}) &&
		l.add(update{statement: s, target: index.X, operation: collected}, item)
}

// overflowCheck takes an if that returns when the next statement, sum += n, would overflow. An unsigned sum
// only grows, so that happens in every order or in none.
func (l *mapLoop) overflowCheck(s *ast.IfStmt) bool {
	next := l.following(s)
	if s.Init != nil || s.Else != nil || len(s.Body.List) != 1 || len(next) == 0 {
		return false
	}
	exit, isReturn := s.Body.List[0].(*ast.ReturnStmt)
	step, isAssignment := next[0].(*ast.AssignStmt)
	if !isReturn || !isAssignment || step.Tok != token.ADD_ASSIGN || !types.Identical(l.typeOf(step.Lhs[0]).Underlying(), types.Typ[types.Uint64]) {
		return false
	}
	sum, n := types.ExprString(step.Lhs[0]), types.ExprString(step.Rhs[0])
	forms := []string{
		sum + " + " + n + " < " + sum,
		sum + " + " + n + " < " + n,
		n + " > math.MaxUint64 - " + sum,
		sum + " > math.MaxUint64 - " + n,
	}
	if _, isCompound := step.Rhs[0].(*ast.BinaryExpr); isCompound || !slices.Contains(forms, types.ExprString(s.Cond)) {
		return false
	}
	return l.variable(step.Lhs[0]) != nil && l.statement(exit, false) &&
		l.add(update{statement: step, target: step.Lhs[0], operation: checked}, step.Rhs[0])
}

// selection takes an if that keeps the greatest item, as in: if v > most || v == most && k < winner { most, winner = v, k }.
// Its condition must be an order in which no two different candidates tie.
func (l *mapLoop) selection(s *ast.IfStmt) bool {
	var targets, values []ast.Expr
	for _, inner := range s.Body.List {
		assignment, ok := inner.(*ast.AssignStmt)
		if !ok || assignment.Tok != token.ASSIGN || len(assignment.Lhs) != len(assignment.Rhs) {
			return false
		}
		targets = append(targets, assignment.Lhs...)
		values = append(values, assignment.Rhs...)
	}
	isOutside := func(e ast.Expr) bool {
		return l.variable(e) != nil && !slices.ContainsFunc(l.variablesIn(e), func(v *types.Var) bool { return declaredIn(v, l.loop) })
	}
	if s.Init != nil || s.Else != nil || len(targets) == 0 || !all(targets, isOutside) {
		return false
	}
	names := bindings{}
	for _, v := range l.variablesIn(s.Cond) {
		if declaredIn(v, l.loop) {
			names[v.Name()] = term{}
		}
	}
	paths := make([]string, len(targets))
	for i, target := range targets {
		paths[i] = wholeItem + strconv.Itoa(i)
		names[types.ExprString(values[i])] = term{side: first, path: paths[i]}
		names[types.ExprString(target)] = term{side: second, path: paths[i]}
	}
	compared, _ := l.comparedPaths(func(c *comparison) term { return c.evaluate(s.Cond, names) })
	hasKey := false
	hasAll := true
	for i, value := range values {
		isCompared := covers(compared, paths[i], l.typeOf(value))
		hasKey = hasKey || isCompared && l.isKey(value) && l.runsOncePerStep(s)
		hasAll = hasAll && isCompared
	}
	if !hasKey && !hasAll || l.mayPanic(s.Body, l.loop) { // the order decides for which entries the body runs
		return false
	}
	for i, target := range targets {
		if !l.add(update{statement: s, target: target, operation: selected}, values[i]) {
			return false
		}
	}
	return l.read(s.Cond)
}
