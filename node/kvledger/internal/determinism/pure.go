package determinism

import (
	"go/ast"
	"go/token"
	"go/types"
)

// pureNames only compute a result from their arguments.
const pureNames = `len min max make new cmp.* strconv.Itoa strconv.Format* strconv.Parse* strconv.Atoi math/bits.Len* math/bits.OnesCount*
	math/bits.Add64 math/bits.Sub64 math/bits.Mul64 math/big.NewInt unicode/utf8.Valid* unicode/utf8.RuneCount*
	strings.Compare strings.Contains* strings.Count strings.Cut* strings.Has* strings.Index* strings.Join strings.Split* strings.Trim*
	bytes.Compare bytes.Equal bytes.Has* bytes.Clone slices.Clone slices.Compare slices.Contains* slices.Equal slices.Index* maps.Clone
	encoding/hex.EncodeToString crypto/sha256.Sum256 errors.New fmt.Errorf fmt.Sprint* time.Unix* time.Duration.*
	time.Time.Add* time.Time.After time.Time.Before time.Time.Compare time.Time.Equal time.Time.IsZero time.Time.Sub
	time.Time.Unix* time.Time.UTC ` + synod + "/chain.HashOf " + publicKey + ".String"

// isPure reports whether a node changes nothing but the variables that are declared within scope.
func (p *program) isPure(node, scope ast.Node) bool {
	for n := range ast.Preorder(node) {
		switch n := n.(type) {
		case *ast.GoStmt, *ast.DeferStmt, *ast.SendStmt, *ast.SelectStmt:
			return false
		case *ast.UnaryExpr:
			if n.Op == token.ARROW {
				return false
			}
		case *ast.RangeStmt:
			if !p.rangesOverData(n) {
				return false
			}
		case *ast.CallExpr:
			if !p.isPureCall(n, scope) {
				return false
			}
		}
		if !all(targetsOf(n), func(target ast.Expr) bool { return p.isLocal(target, scope) }) {
			return false
		}
	}
	return true
}

// rangesOverData is false for an iterator or a channel, whose steps have effects.
func (p *program) rangesOverData(loop *ast.RangeStmt) bool {
	return !has[*types.Signature](p.typeOf(loop.X)) && !has[*types.Chan](p.typeOf(loop.X))
}

// isPureCall leaves the arguments to its caller.
func (p *program) isPureCall(call *ast.CallExpr, scope ast.Node) bool {
	name := p.name(call.Fun)
	switch changed := p.changedBy(call); {
	case p.converted(call) != nil:
		return true
	case p.readsState(call): // only a mapLoop accounts for the budget that this spends
		_, isLoop := scope.(*ast.RangeStmt)
		return isLoop
	case name == "append":
		return p.isFresh(call.Args[0], scope, map[*types.Var]bool{})
	case isAny(name, "math/big.Int.*"):
		writesArgument := isAnyOf(name, "math/big.Int", "QuoRem DivMod Divide GCD FillBytes Append* Rand Scan Format")
		return !writesArgument && (changed == nil || p.isFresh(changed, scope, map[*types.Var]bool{}))
	case isAny(name, pureNames):
		return all(call.Args, func(argument ast.Expr) bool {
			return !has[*types.Signature](p.typeOf(argument)) || p.isPureFunction(argument)
		})
	}
	return p.functions[p.function(call.Fun)] != nil && p.isPureFunction(call.Fun)
}

// readsState reports whether a node reads an account's entry. Another key might be too long, which ends the transaction.
func (p *program) readsState(n ast.Node) bool {
	call, name := p.called(n)
	isRead := isAnyOf(name, kvledger, "Context.Weight Context.Nonce Table.Get") || name == bank+".Balance"
	return isRead && typeName(p.typeOf(call.Args[len(call.Args)-1])) == publicKey
}

// isPureFunction takes a literal or the name of a function. It does not follow variables, because a
// closure may read what its caller changes.
func (p *program) isPureFunction(e ast.Expr) bool {
	if literal, ok := e.(*ast.FuncLit); ok {
		return p.isPure(literal, literal)
	}
	f := p.function(e)
	declared := p.functions[f]
	if declared == nil {
		return isAny(p.name(e), pureNames)
	}
	if _, known := p.pure[f]; !known {
		p.pure[f] = false // this ends a recursion
		p.pure[f] = p.isPure(declared, declared)
	}
	return p.pure[f]
}

// isLocal reports whether an assignment to a target is invisible outside scope.
func (p *program) isLocal(target ast.Expr, scope ast.Node) bool {
	var outer ast.Expr
	switch e := ast.Unparen(target).(type) {
	case nil:
		return true
	case *ast.Ident:
		return p.object(e) == nil || e.Name == "_" || declaredIn(p.variable(e), scope) // a type switch declares no single object
	case *ast.SelectorExpr:
		if selection := p.info.Selections[e]; selection != nil && !selection.Indirect() {
			return p.isLocal(e.X, scope)
		}
		outer = e.X
	case *ast.IndexExpr:
		if has[*types.Array](p.typeOf(e.X)) {
			return p.isLocal(e.X, scope)
		}
		outer = e.X
	}
	return outer != nil && p.isFresh(outer, scope, map[*types.Var]bool{})
}

// isFresh reports whether a pointer, a map or a slice refers to memory that was allocated within scope.
func (p *program) isFresh(e ast.Expr, scope ast.Node, seen map[*types.Var]bool) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.CompositeLit:
		return true
	case *ast.UnaryExpr:
		_, isLiteral := e.X.(*ast.CompositeLit)
		return isLiteral
	case *ast.CallExpr:
		name := p.name(e.Fun)
		if name == "append" {
			return p.isFresh(e.Args[0], scope, seen)
		}
		if isAny(name, "math/big.Int.*") { // these return their receiver
			return p.isFresh(p.changedBy(e), scope, seen)
		}
		return isAny(name, "make new math/big.NewInt maps.Clone slices.Clone bytes.Clone")
	case *ast.Ident:
		v := p.variable(e)
		if seen[v] {
			return true
		}
		seen[v] = true
		// A parameter's memory is its caller's, whoever has allocated it.
		return declaredIn(v, scope) && v.Kind() == types.LocalVar && len(p.origins[v]) > 0 &&
			all(p.origins[v], func(o origin) bool { return !o.element && p.isFresh(o.expr, scope, seen) })
	}
	return false
}

// mayPanic reports whether a pure node within scope may panic.
func (p *program) mayPanic(node, scope ast.Node) bool {
	isVariable := func(e ast.Expr) bool { return p.info.Types[e].Value == nil }
	for n := range ast.Preorder(node) {
		var may bool
		switch n := n.(type) {
		case *ast.BinaryExpr:
			may = isAny(n.Op.String(), "/ % << >>") && isVariable(n.Y)
		case *ast.AssignStmt:
			may = isAny(n.Tok.String(), "/= %= <<= >>=") && isVariable(n.Rhs[0])
		case *ast.IndexExpr:
			isChecked := has[*types.Array](p.typeOf(n.X)) && !isVariable(n.Index)
			may = !has[*types.Map](p.typeOf(n.X)) && !isChecked
		case *ast.SliceExpr:
			may = n.Low != nil || n.High != nil
		case *ast.StarExpr, *ast.TypeAssertExpr:
			may = true
		case *ast.SelectorExpr:
			may = has[*types.Pointer](p.typeOf(n.X)) && !p.isNotNil(n.X, scope)
		case *ast.CallExpr:
			may = p.callMayPanic(n)
		}
		if may {
			return true
		}
	}
	return false
}

func (p *program) callMayPanic(call *ast.CallExpr) bool {
	f := p.function(call.Fun)
	declared := p.functions[f]
	if declared == nil {
		return isAny(p.name(call.Fun), "make math/big.Int.*")
	}
	if _, known := p.panics[f]; !known {
		p.panics[f] = true // this ends a recursion
		p.panics[f] = p.mayPanic(declared.Body, declared)
	}
	return p.panics[f]
}

// isNotNil knows a Context, and the pointer p within a loop over p.Field.
func (p *program) isNotNil(pointer ast.Expr, scope ast.Node) bool {
	if loop, ok := scope.(*ast.RangeStmt); ok {
		if field, ok := loop.X.(*ast.SelectorExpr); ok && p.variable(pointer) != nil && p.variable(pointer) == p.variable(field.X) {
			return true
		}
	}
	return typeName(p.typeOf(pointer)) == kvledger+".Context"
}

func (p *program) variablesIn(node ast.Node) (found []*types.Var) {
	for n := range ast.Preorder(node) {
		if id, ok := n.(*ast.Ident); ok && p.variable(id) != nil {
			found = append(found, p.variable(id))
		}
	}
	return found
}
