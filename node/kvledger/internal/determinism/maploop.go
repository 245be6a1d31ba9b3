package determinism

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// mapLoop decides whether the steps of a loop over a map commute. They do if each only adds to results
// in a commutative way, and none reads such a result.
type mapLoop struct {
	*program
	loop       *ast.RangeStmt
	ranged     ast.Expr   // the map
	key, value *types.Var // either may be nil

	updates []update
	reads   []ast.Node // all other parts of the body
	returns []*ast.ReturnStmt
	breaks  []*ast.BranchStmt
}

// isOrderFree takes the expressions of a loop's variables, which may be nil.
func (p *program) isOrderFree(loop *ast.RangeStmt, ranged, key, value ast.Expr) bool {
	l := &mapLoop{program: p, loop: loop, ranged: ranged, key: p.variable(key), value: p.variable(value)}
	isUnused := func(e ast.Expr) bool { return e == nil || types.ExprString(e) == "_" }
	if isUnused(key) && isUnused(value) && !slices.Contains(p.variablesIn(loop.Body), p.placeOf(ranged)) { // all steps are alike
		return true
	}
	if !all(targetsOf(loop), func(target ast.Expr) bool { return p.isLocal(target, loop) }) { // the last entry would remain
		return false
	}
	if l.key != nil && p.isChanged(l.key) {
		l.key = nil
	}
	return l.statement(loop.Body, false) && l.updatesCommute() && l.exitsAgree() && l.spendsAlike() && all(l.updates, l.isSortedIfCollected)
}

// read accepts nodes that change nothing outside one step.
func (l *mapLoop) read(nodes ...ast.Node) bool {
	for _, n := range nodes {
		if n == nil {
			continue
		}
		if !l.isPure(n, l.loop) {
			return false
		}
		l.reads = append(l.reads, n)
	}
	return true
}

// statement records the effects of a statement, or returns false if it has others than those that may commute.
// If nested is set, a break ends an inner loop or switch.
func (l *mapLoop) statement(s ast.Stmt, nested bool) bool {
	inner := func(s ast.Stmt) bool { return l.statement(s, nested) }
	switch s := s.(type) {
	case nil:
		return true
	case *ast.BlockStmt:
		return all(s.List, inner)
	case *ast.IfStmt:
		return l.selection(s) || l.overflowCheck(s) || l.read(s.Init, s.Cond) && inner(s.Body) && inner(s.Else)
	case *ast.SwitchStmt:
		return l.read(s.Init, s.Tag) && l.statement(s.Body, true)
	case *ast.CaseClause:
		return all(s.List, func(e ast.Expr) bool { return l.read(e) }) && all(s.Body, inner)
	case *ast.ForStmt:
		return l.read(s.Init, s.Cond, s.Post) && l.statement(s.Body, true)
	case *ast.RangeStmt:
		return s.Tok != token.ASSIGN && l.rangesOverData(s) && l.read(s.X) && l.statement(s.Body, true)
	case *ast.BranchStmt:
		if s.Tok == token.BREAK && !nested {
			l.breaks = append(l.breaks, s)
		}
		return s.Label == nil
	case *ast.ReturnStmt:
		l.returns = append(l.returns, s)
		return l.read(s)
	case *ast.AssignStmt, *ast.IncDecStmt, *ast.ExprStmt, *ast.DeclStmt:
		return l.read(s) || l.update(s)
	}
	return false
}

// updatesCommute reports whether each result is changed in only one way, and is not read.
func (l *mapLoop) updatesCommute() bool {
	for _, u := range l.updates {
		changed := l.aliases(l.placeOf(u.target))
		if len(changed) == 0 {
			return false
		}
		for _, other := range l.updates {
			conflicts := overlap(changed, l.aliases(l.placeOf(other.target))) || slices.Contains(l.holdersOf(u.target), l.placeOf(other.target))
			isAlone := u.operation == selected || u.operation == cursor || u.operation == checked
			if conflicts && (other.operation != u.operation || isAlone && other.statement != u.statement) {
				return false
			}
		}
		// The loop may or may not visit an entry that it adds or deletes elsewhere in its own map.
		if u.operation != ownEntry && overlap(changed, l.aliases(l.placeOf(l.ranged))) {
			return false
		}
		for _, read := range l.reads {
			for n := range ast.Preorder(read) {
				if id, ok := n.(*ast.Ident); ok && l.observes(id, u, changed) {
					return false
				}
			}
		}
	}
	return true
}

// observes reports whether a name in the loop's body may read what another step has changed.
func (l *mapLoop) observes(id *ast.Ident, u update, changed map[*types.Var]bool) bool {
	v := l.variable(id)
	if v == nil || l.info.Uses[id] == nil {
		return false
	}
	var whole ast.Expr = id
	if s, ok := l.parents[id].(*ast.SelectorExpr); ok && s.Sel == id {
		whole = s
	}
	if s, ok := u.statement.(*ast.IfStmt); ok && s.Cond.Pos() <= id.Pos() && id.Pos() < s.Cond.End() && sameText(whole, u.target) {
		return false // a selection compares with its own result
	}
	s, isSelected := l.parents[whole].(*ast.SelectorExpr)
	takesOneField := isSelected && l.variable(s) != nil
	isHolder := func(holder *types.Var) bool { return overlap(l.aliases(holder), l.aliases(v)) }
	if !takesOneField && slices.ContainsFunc(l.holdersOf(u.target), isHolder) {
		return true
	}
	if u.operation == ownEntry {
		index, ok := l.parents[whole].(*ast.IndexExpr)
		readsOwnEntry := ok && index.X == whole && l.isKey(index.Index) && types.Identical(v.Type(), l.typeOf(u.target))
		if readsOwnEntry || v == l.value && !types.Identical(v.Type().Underlying(), l.typeOf(u.target).Underlying()) {
			return false
		}
	}
	return overlap(changed, l.aliases(v))
}

// holdersOf returns the structs of which a target is a field.
func (l *mapLoop) holdersOf(target ast.Expr) (holders []*types.Var) {
	for {
		switch e := ast.Unparen(target).(type) {
		case *ast.IndexExpr:
			target = e.X
		case *ast.StarExpr:
			target = e.X
		case *ast.SelectorExpr:
			target = e.X
			holders = append(holders, l.placeOf(target))
		default:
			return holders
		}
	}
}

func (l *mapLoop) isKey(e ast.Expr) bool { return l.key != nil && l.variable(e) == l.key }

// exitsAgree reports whether it does not matter which entry ends the loop early.
func (l *mapLoop) exitsAgree() bool {
	if len(l.returns) == 0 && len(l.breaks) == 0 {
		return true
	}
	if l.mayPanic(l.loop.Body, l.loop) { // the order would decide between the panic and the exit
		return false
	}
	if len(l.breaks) > 0 { // only as in: found = true; break
		if len(l.returns) > 0 || len(l.breaks) > 1 || len(l.updates) != 1 {
			return false
		}
		u := l.updates[0]
		_, isVariable := u.target.(*ast.Ident)
		return isVariable && u.isConstant && slices.Index(l.following(u.statement), ast.Stmt(l.breaks[0])) == 0
	}
	for _, s := range l.returns {
		varies := slices.ContainsFunc(l.variablesIn(s), func(v *types.Var) bool { return declaredIn(v, l.loop) })
		if varies || s != l.returns[0] && !slices.EqualFunc(s.Results, l.returns[0].Results, sameText) {
			return false
		}
	}
	// A return must discard the results that are incomplete.
	return all(l.updates, func(u update) bool { return l.isPrivate(u.target) })
}

// spendsAlike reports whether a loop reads the same parts of the state in every order, since reads spend the budget.
func (l *mapLoop) spendsAlike() bool {
	if !slices.ContainsFunc(slices.Collect(ast.Preorder(l.loop.Body)), l.readsState) {
		return true
	}
	skipsWork := func(u update) bool { return isAny(u.operation, selected+" && ||") }
	return len(l.returns) == 0 && len(l.breaks) == 0 && !slices.ContainsFunc(l.updates, skipsWork) && !l.mayPanic(l.loop.Body, l.loop)
}

// isPrivate reports whether a target is a variable that nothing has used before the loop, or an element of one.
func (l *mapLoop) isPrivate(target ast.Expr) bool {
	if index, ok := target.(*ast.IndexExpr); ok && isPlainData(l.typeOf(index)) {
		target = index.X
	}
	v := l.variable(target)
	block := l.parents[l.loop]
	function := l.enclosing(l.loop)
	isReplacedResult := declaredIn(v, function) && v.Kind() == types.ResultVar && block == bodyOf(function) &&
		all(l.returns, func(s *ast.ReturnStmt) bool { return len(s.Results) > 0 })
	return (declaredIn(v, block) || isReplacedResult) &&
		all(l.uses[v], func(use *ast.Ident) bool { return use.Pos() > l.loop.Pos() }) &&
		(isPlainData(v.Type()) || l.isFresh(target, block, map[*types.Var]bool{}))
}

func (l *mapLoop) isSortedIfCollected(u update) bool {
	return u.operation != collected || l.isSortedNext(l.loop, u.target, l.uniqueField(u))
}

// uniqueField returns the path of a field in which all items of a list differ, since it holds the map's key.
func (l *mapLoop) uniqueField(u update) string {
	item, ok := u.item.(*ast.CompositeLit)
	if !ok || !l.isPrivate(u.target) || !l.runsOncePerStep(u.statement) {
		return ""
	}
	fields, ok := l.typeOf(item).Underlying().(*types.Struct)
	if !ok || !all(l.origins[l.variable(u.target)], func(o origin) bool { return l.parents[o.expr] == u.statement || l.isEmptyList(o.expr) }) {
		return ""
	}
	for i, element := range item.Elts {
		var name string
		if pair, ok := element.(*ast.KeyValueExpr); ok {
			name = types.ExprString(pair.Key)
			element = pair.Value
		} else {
			name = fields.Field(i).Name()
		}
		if l.isKey(element) {
			return wholeItem + "." + name
		}
	}
	return ""
}

func (l *mapLoop) runsOncePerStep(s ast.Node) bool {
	for s = l.parents[s]; s != l.loop; s = l.parents[s] {
		switch s.(type) {
		case *ast.ForStmt, *ast.RangeStmt:
			return false
		}
	}
	return true
}

func (l *mapLoop) isEmptyList(e ast.Expr) bool {
	if literal, ok := e.(*ast.CompositeLit); ok {
		return len(literal.Elts) == 0
	}
	call, name := l.called(e)
	return name == "make" && len(call.Args) > 1 && types.ExprString(call.Args[1]) == "0"
}
