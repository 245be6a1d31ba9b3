package determinism

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"strings"

	"github.com/synodkit/synod/internal/syntax"
)

// side says on which of two compared items a term depends.
type side int

const (
	neither side = iota
	first
	second
)

// term is the value of an expression within a comparison. The zero term is one that cannot be used.
type term struct {
	side side
	path string // the same for both items; empty for an outcome of comparing them

	isNumber  bool // the value is known
	isBoolean bool // and is 0 or 1
	number    int
}

func number(n int) term { return term{isNumber: true, number: n} }

func boolean(b bool) term {
	if b {
		return term{isNumber: true, isBoolean: true, number: 1}
	}
	return term{isNumber: true, isBoolean: true}
}

// bindings holds the terms of expressions, by their text.
type bindings map[string]term

// comparison is one run of a function that compares two items, whose parts relate in a given way.
type comparison struct {
	*program
	signs  map[string]int // by path: whether the first item's part is below, equal to or above the second's
	asked  string         // the first path that signs has lacked, and that was taken as equal
	depth  int            // of calls
	failed bool           // the function does something else than comparing
}

func (c *comparison) fail() term {
	c.failed = true
	return term{}
}

// run returns the result of statements, if they have one.
func (c *comparison) run(statements []ast.Stmt, names bindings) (result term, returned bool) {
	names = maps.Clone(names)
	for _, s := range statements {
		switch s := s.(type) {
		case *ast.AssignStmt:
			c.define(s, names)
		case *ast.ReturnStmt:
			if len(s.Results) != 1 {
				return c.fail(), true
			}
			return c.evaluate(s.Results[0], names), true
		case *ast.BlockStmt:
			result, returned = c.run(s.List, names)
		case *ast.IfStmt:
			result, returned = c.runIf(s, maps.Clone(names))
		case *ast.SwitchStmt:
			result, returned = c.runSwitch(s, maps.Clone(names))
		default:
			c.fail()
		}
		if returned || c.failed {
			return result, true
		}
	}
	return term{}, false
}

func (c *comparison) define(s ast.Stmt, names bindings) {
	if s == nil {
		return
	}
	definition, ok := s.(*ast.AssignStmt)
	if !ok || definition.Tok != token.DEFINE || len(definition.Lhs) != len(definition.Rhs) {
		c.fail()
		return
	}
	before := maps.Clone(names)
	for i, name := range definition.Lhs {
		names[types.ExprString(name)] = c.evaluate(definition.Rhs[i], before)
	}
}

func (c *comparison) runIf(s *ast.IfStmt, names bindings) (result term, returned bool) {
	c.define(s.Init, names)
	if c.holds(s.Cond, names) {
		return c.run(s.Body.List, names)
	}
	if s.Else != nil {
		return c.run([]ast.Stmt{s.Else}, names)
	}
	return term{}, false
}

func (c *comparison) runSwitch(s *ast.SwitchStmt, names bindings) (result term, returned bool) {
	c.define(s.Init, names)
	var otherwise []ast.Stmt
	for _, statement := range s.Body.List {
		clause := statement.(*ast.CaseClause)
		if clause.List == nil {
			otherwise = clause.Body
		}
		for _, condition := range clause.List {
			if s.Tag != nil {
				condition = &ast.BinaryExpr{X: s.Tag, Op: token.EQL, Y: condition}
			}
			if c.holds(condition, names) {
				return c.run(clause.Body, names)
			}
		}
	}
	return c.run(otherwise, names)
}

func (c *comparison) holds(condition ast.Expr, names bindings) bool {
	value := c.evaluate(condition, names)
	if !value.isNumber {
		c.fail()
	}
	return value.number != 0
}

func (c *comparison) evaluate(e ast.Expr, names bindings) term {
	e = ast.Unparen(e)
	if value := c.info.Types[e].Value; value != nil {
		return constantTerm(value)
	}
	if bound, ok := names[types.ExprString(e)]; ok {
		if bound == (term{}) {
			return c.fail()
		}
		return bound
	}
	switch e := e.(type) {
	case *ast.Ident: // a variable outside the comparison
		return term{path: fmt.Sprint(e.Name, "@", c.object(e).Pos())}
	case *ast.SelectorExpr:
		return c.field(e, names)
	case *ast.StarExpr:
		return c.evaluate(e.X, names)
	case *ast.IndexExpr:
		return c.derive("[]", c.evaluate(e.X, names), c.evaluate(e.Index, names))
	case *ast.SliceExpr:
		if e.Low == nil && e.High == nil {
			return c.evaluate(e.X, names)
		}
	case *ast.UnaryExpr:
		if e.Op == token.NOT {
			return boolean(!c.holds(e.X, names))
		}
		if x := c.evaluate(e.X, names); e.Op == token.SUB && x.isNumber {
			return number(-x.number)
		}
	case *ast.BinaryExpr:
		return c.binary(e, names)
	case *ast.CallExpr:
		return c.call(e, names)
	}
	return c.fail()
}

func constantTerm(value constant.Value) term {
	var t term
	if value.Kind() == constant.Bool {
		t = boolean(constant.BoolVal(value))
	} else if value.Kind() == constant.Int {
		n, _ := constant.Int64Val(value)
		t = number(int(max(-2, min(2, n)))) // it is only compared with a sign
	}
	t.path = value.ExactString()
	return t
}

// field names each embedded struct, so that a field has only one path.
func (c *comparison) field(e *ast.SelectorExpr, names bindings) term {
	selection := c.info.Selections[e]
	if selection == nil { // a global of another package
		return c.evaluate(e.Sel, bindings{})
	}
	x := c.evaluate(e.X, names)
	if selection.Kind() != types.FieldVal {
		return c.fail()
	}
	t := selection.Recv()
	for _, i := range selection.Index() {
		if pointer, ok := t.Underlying().(*types.Pointer); ok {
			t = pointer.Elem()
		}
		f := t.Underlying().(*types.Struct).Field(i)
		x.path += "." + f.Name()
		t = f.Type()
	}
	return x
}

// derive returns a term that is computed from one item. It can order the items, but two may tie in it.
func (c *comparison) derive(operation string, operands ...term) term {
	var derived term
	var paths []string
	for _, operand := range operands {
		mixesItems := operand.side != neither && derived.side != neither && operand.side != derived.side
		if operand.path == "" || mixesItems {
			return c.fail()
		}
		derived.side = max(derived.side, operand.side)
		paths = append(paths, operand.path)
	}
	derived.path = operation + "(" + strings.Join(paths, ",") + ")"
	return derived
}

func (c *comparison) binary(e *ast.BinaryExpr, names bindings) term {
	switch e.Op {
	case token.LAND:
		return boolean(c.holds(e.X, names) && c.holds(e.Y, names))
	case token.LOR:
		return boolean(c.holds(e.X, names) || c.holds(e.Y, names))
	}
	x := c.evaluate(e.X, names)
	y := c.evaluate(e.Y, names)
	switch e.Op {
	case token.EQL, token.NEQ:
		// For a pointer or a time, == disagrees with the methods that order them.
		if !isPlainData(c.typeOf(e.X)) || has[*types.Struct](c.typeOf(e.X)) {
			return c.fail()
		}
		return boolean((c.sign(x, y) == 0) == (e.Op == token.EQL))
	case token.LSS:
		return boolean(c.sign(x, y) < 0)
	case token.LEQ:
		return boolean(c.sign(x, y) <= 0)
	case token.GTR:
		return boolean(c.sign(x, y) > 0)
	case token.GEQ:
		return boolean(c.sign(x, y) >= 0)
	}
	return c.derive(e.Op.String(), x, y) // this refuses a - b, which may overflow
}

// sign compares two numbers, or the same part of both items.
func (c *comparison) sign(x, y term) int {
	if x.isNumber && y.isNumber {
		return cmp.Compare(x.number, y.number)
	}
	if x.path != y.path || x.side == y.side || x.side == neither || y.side == neither {
		c.fail()
		return 0
	}
	sign, known := c.signs[x.path]
	if !known && c.asked == "" {
		c.asked = x.path
	}
	if x.side == second {
		return -sign
	}
	return sign
}

func (c *comparison) call(call *ast.CallExpr, names bindings) term {
	if inner := c.converted(call); inner != nil {
		from, to := c.typeOf(inner), c.typeOf(call)
		keepsOrder := types.Identical(from.Underlying(), to.Underlying()) ||
			mayBe(to, types.IsString) && types.Identical(from.Underlying(), types.NewSlice(types.Typ[types.Byte]))
		if keepsOrder {
			return c.evaluate(inner, names)
		}
		return c.derive(to.String(), c.evaluate(inner, names))
	}
	if c.name(call.Fun) == "cmp.Or" {
		for _, argument := range call.Args {
			if x := c.evaluate(argument, names); !x.isNumber || x.isBoolean {
				return c.fail()
			} else if x.number != 0 {
				return x
			}
		}
		return number(0)
	}
	var arguments []term
	for _, argument := range call.Args {
		arguments = append(arguments, c.evaluate(argument, names))
	}
	return c.apply(call.Fun, arguments, names)
}

// apply calls a function or a method.
func (c *comparison) apply(f ast.Expr, arguments []term, names bindings) term {
	if receiver := c.receiver(f); receiver != nil {
		if len(c.info.Selections[syntax.Selector(c.info, f)].Index()) > 1 { // it sees only an embedded part
			return c.fail()
		}
		arguments = append([]term{c.evaluate(receiver, names)}, arguments...)
	}
	name := c.name(f)
	if len(arguments) == 2 {
		switch x, y := arguments[0], arguments[1]; {
		case isAny(name, "cmp.Compare strings.Compare bytes.Compare slices.Compare math/big.Int.Cmp time.Time.Compare"):
			return number(c.sign(x, y))
		case isAny(name, "bytes.Equal slices.Equal time.Time.Equal"):
			return boolean(c.sign(x, y) == 0)
		case isAny(name, "cmp.Less time.Time.Before"):
			return boolean(c.sign(x, y) < 0)
		case name == "time.Time.After":
			return boolean(c.sign(x, y) > 0)
		}
	}
	if name == publicKey+".String" { // hexadecimal digits keep the order of the bytes
		return arguments[0]
	}
	sides := map[side]bool{}
	for _, argument := range arguments {
		sides[argument.side] = true
	}
	if definition := c.definition(f); definition != nil && sides[first] && sides[second] {
		return c.inline(definition, arguments, names)
	}
	if name == "" || !c.isPureFunction(f) {
		return c.fail()
	}
	return c.derive(name, arguments...)
}

func (c *comparison) inline(function ast.Node, arguments []term, outer bindings) term {
	const depthMax = 8 // a recursion has no end
	signature := c.signature(function)
	if c.depth == depthMax || signature.Variadic() {
		return c.fail()
	}
	names := bindings{}
	if _, isLiteral := function.(*ast.FuncLit); isLiteral { // it too must not read what changes
		for name, bound := range outer {
			if bound == (term{}) {
				names[name] = bound
			}
		}
	}
	if signature.Recv() != nil {
		names[signature.Recv().Name()] = arguments[0]
		arguments = arguments[1:]
	}
	for i, argument := range arguments {
		names[signature.Params().At(i).Name()] = argument
	}
	c.depth++
	result, _ := c.run(bodyOf(function).List, names)
	c.depth--
	return result
}
