package determinism

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// origin is one of the values that a variable, a field, a parameter or a result may get.
type origin struct {
	expr    ast.Expr // nil if the value is unknown
	result  int      // which one, if expr has several
	element bool     // the value is a key or an element of expr
	address bool     // the value is the address of expr, which a method takes without &
	bound   bool     // expr is the receiver of a method that is kept as a value
}

func (p *program) addOrigin(v *types.Var, o origin) {
	if v != nil {
		p.origins[v.Origin()] = append(p.origins[v.Origin()], o)
	}
}

// addOrigins pairs variables with as many values, or with the results of one.
func (p *program) addOrigins(variables []*types.Var, values []ast.Expr) {
	for i, v := range variables {
		if len(values) == len(variables) {
			p.addOrigin(v, origin{expr: values[i]})
		} else if len(values) == 1 {
			p.addOrigin(v, origin{expr: values[0], result: i})
		}
	}
}

func (p *program) addUnknown(variables *types.Tuple) {
	for v := range variables.Variables() {
		p.addOrigin(v, origin{})
	}
}

func (p *program) recordOrigins(n ast.Node) {
	switch n := n.(type) {
	case *ast.AssignStmt:
		if n.Tok != token.DEFINE && n.Tok != token.ASSIGN {
			p.addOrigin(p.variable(n.Lhs[0]), origin{})
			return
		}
		var targets []*types.Var
		for _, target := range n.Lhs {
			targets = append(targets, p.variable(target))
		}
		p.addOrigins(targets, n.Rhs)
	case *ast.ValueSpec:
		var targets []*types.Var
		for _, name := range n.Names {
			targets = append(targets, p.variable(name))
		}
		p.addOrigins(targets, n.Values)
	case *ast.ReturnStmt:
		p.addOrigins(slices.Collect(p.signature(p.enclosing(n)).Results().Variables()), n.Results)
	case *ast.RangeStmt:
		p.addOrigin(p.variable(n.Key), origin{expr: n.X, element: true})
		p.addOrigin(p.variable(n.Value), origin{expr: n.X, element: true})
	case *ast.UnaryExpr:
		if n.Op == token.AND { // anybody may write through the pointer
			p.addOrigin(p.variable(n.X), origin{})
		}
	case *ast.CompositeLit:
		p.recordFields(n)
	case *ast.FuncLit:
		p.addUnknown(p.signature(n).Params())
	case *ast.FuncDecl:
		if len(p.uses[p.object(n.Name)]) == 0 { // its callers are elsewhere
			p.addUnknown(p.signature(n).Params())
		}
	case *ast.Ident:
		if f, ok := p.info.Uses[n].(*types.Func); ok {
			for _, callee := range p.callees(f.Origin()) {
				p.recordArguments(n, callee.Signature())
			}
		}
	}
}

func (p *program) recordFields(literal *ast.CompositeLit) {
	fields, ok := p.typeOf(literal).Underlying().(*types.Struct)
	if !ok {
		return
	}
	for i, element := range literal.Elts {
		if pair, ok := element.(*ast.KeyValueExpr); ok {
			p.addOrigin(p.variable(pair.Key), origin{expr: pair.Value})
		} else {
			p.addOrigin(fields.Field(i), origin{expr: element})
		}
	}
}

// recordArguments takes a use of a function's name.
func (p *program) recordArguments(use *ast.Ident, f *types.Signature) {
	call := p.callOf(use)
	selector, _ := p.parents[use].(ast.Expr)
	receiver := p.receiver(selector)
	if receiver != nil {
		address := has[*types.Pointer](f.Recv().Type()) && !has[*types.Pointer](p.typeOf(receiver)) && !types.IsInterface(p.typeOf(receiver))
		p.addOrigin(f.Recv(), origin{expr: receiver, address: address, bound: call == nil && takesContext(f)})
	}
	isMethodExpression := f.Recv() != nil && receiver == nil
	if call == nil || isMethodExpression {
		p.addUnknown(f.Params())
		return
	}
	parameters := slices.Collect(f.Params().Variables())
	arguments := call.Args
	if f.Variadic() && !call.Ellipsis.IsValid() {
		last := len(parameters) - 1
		p.addOrigin(parameters[last], origin{})
		parameters = parameters[:last]
		arguments = arguments[:min(last, len(arguments))]
	}
	p.addOrigins(parameters, arguments)
}

// callees returns the functions under check that a call of f may run.
func (p *program) callees(f *types.Func) (all []*types.Func) {
	if p.functions[f] != nil {
		return []*types.Func{f}
	}
	if receiver := f.Signature().Recv(); receiver == nil || !types.IsInterface(receiver.Type()) {
		return nil
	}
	for _, method := range p.methods[f.Name()] {
		if types.Identical(method.Signature(), f.Signature()) {
			all = append(all, method)
		}
	}
	return all
}

// holder returns the variable that an origin reads, or the result of a function under check. Otherwise it returns nil.
func (p *program) holder(o origin) *types.Var {
	call, name := p.called(o.expr)
	if call == nil {
		return p.variable(o.expr)
	}
	f := call.Fun
	if name == kvledger+".Context.Try" { // it returns the error of its argument, or a refusal of its own
		f = call.Args[len(call.Args)-1]
	}
	if declared := p.definition(f); declared != nil && o.result < p.signature(declared).Results().Len() {
		return p.signature(declared).Results().At(o.result)
	}
	return nil
}

// definition returns the declaration or literal of a function under check, or nil.
func (p *program) definition(f ast.Expr) ast.Node {
	if v := p.variable(f); v != nil && !v.IsField() && len(p.origins[v]) == 1 && !p.origins[v][0].element {
		f = p.origins[v][0].expr
	}
	if literal, ok := ast.Unparen(f).(*ast.FuncLit); ok {
		return literal
	}
	if declared := p.functions[p.function(f)]; declared != nil {
		return declared
	}
	return nil
}

// sources returns the expressions whose values may reach one through variables, parameters and results.
// A nil among them stands for an unknown value. Fields end the search, because decoders fill them.
func (p *program) sources(e ast.Expr) (found []ast.Expr) {
	seen := map[*types.Var]bool{}
	var search func(o origin)
	search = func(o origin) {
		v := p.holder(o)
		switch inner := p.converted(o.expr); {
		case o.element:
			found = append(found, nil)
		case inner != nil && p.isPlainString(inner) && p.isPlainString(o.expr):
			search(origin{expr: inner})
		case p.entriesOf(o.expr) != nil && !seen[p.placeOf(o.expr)]:
			seen[p.placeOf(o.expr)] = true
			for _, entry := range p.entriesOf(o.expr) {
				if pair, ok := entry.(*ast.KeyValueExpr); ok {
					entry = pair.Value
				}
				search(origin{expr: entry})
			}
		case v == nil || v.IsField() || len(p.origins[v]) == 0:
			found = append(found, ast.Unparen(o.expr))
		case !seen[v]:
			seen[v] = true
			for _, earlier := range p.origins[v] {
				search(earlier)
			}
		}
	}
	search(origin{expr: e})
	return found
}

// entriesOf returns the entries of a literal for the expression table[i], if table is only ever read in that way.
func (p *program) entriesOf(e ast.Expr) []ast.Expr {
	index, ok := e.(*ast.IndexExpr)
	if !ok {
		return nil
	}
	table := p.variable(index.X)
	if table == nil || table.IsField() || len(p.origins[table]) != 1 || p.origins[table][0].element {
		return nil
	}
	literal, isLiteral := p.origins[table][0].expr.(*ast.CompositeLit)
	isIndexed := func(use *ast.Ident) bool {
		_, ok := p.parents[use].(*ast.IndexExpr)
		return ok
	}
	if !isLiteral || !all(p.uses[table], isIndexed) || p.isChanged(table) {
		return nil
	}
	return literal.Elts
}

// isPlainString reports whether an expression is a string, and not an error such as a Refusal.
func (p *program) isPlainString(e ast.Expr) bool {
	return mayBe(p.typeOf(e), types.IsString) && !isError(p.typeOf(e))
}

// texts returns the constant texts that an expression may have, and whether it can have no other.
func (p *program) texts(e ast.Expr) (texts []string, complete bool) {
	complete = true
	for _, source := range p.sources(e) {
		if text, ok := p.constantText(source); ok {
			texts = append(texts, text)
		} else {
			complete = false
		}
	}
	return texts, complete
}

// isChanged reports whether a variable, or a part of it, is assigned after its declaration.
func (p *program) isChanged(v *types.Var) bool {
	return slices.ContainsFunc(p.uses[v], func(use *ast.Ident) bool {
		var part ast.Expr = use
		for {
			switch outer := p.parents[part].(type) {
			case *ast.SelectorExpr, *ast.ParenExpr:
				part = outer.(ast.Expr)
			case *ast.IndexExpr:
				if outer.X != part {
					return false
				}
				part = outer
			default:
				return slices.Contains(targetsOf(outer), part)
			}
		}
	})
}
