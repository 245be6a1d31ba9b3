package determinism

import (
	"go/ast"
	"go/token"
	"go/types"
)

const retained = "is lost in a restart, and outlasts a failed transaction: keep it in the state, or change a copy"

// checkChanges reports a change to memory that outlives a transaction.
func (c *checker) checkChanges(n ast.Node) {
	s := memorySearch{checker: c, change: n}
	for _, target := range targetsOf(n) {
		s.place(target)
	}
	if send, ok := n.(*ast.SendStmt); ok {
		s.referent(send.Chan, false)
	}
	if call, ok := n.(*ast.CallExpr); ok && c.changedBy(call) != nil {
		s.byCall = true
		s.referent(c.changedBy(call), false)
	}
}

// targetsOf returns the existing variables, fields and elements to which a statement assigns.
func targetsOf(n ast.Node) []ast.Expr {
	switch n := n.(type) {
	case *ast.AssignStmt:
		return n.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{n.X}
	case *ast.RangeStmt:
		if n.Tok == token.ASSIGN {
			return []ast.Expr{n.Key, n.Value}
		}
	}
	return nil
}

// changedBy returns the operand whose contents a function of another module changes, or nil.
func (p *program) changedBy(call *ast.CallExpr) ast.Expr {
	name := p.name(call.Fun)
	receiver := p.receiver(call.Fun)
	if receiver == nil {
		changesFirst := isAny(name, "copy delete clear maps.Copy maps.Insert maps.DeleteFunc container/heap.* sort.Sort sort.Stable") ||
			isAny(name, "fmt.Fprint* io.WriteString io.Copy* encoding/binary.Write encoding/binary.Put*") ||
			isAnyOf(name, "sort", "Ints Strings Slice SliceStable") ||
			isAnyOf(name, "slices", "Sort SortFunc SortStableFunc Reverse Delete* Insert Replace Compact*") ||
			isAnyOf(name, "sync/atomic", "Add* And* Or* Store* Swap* CompareAndSwap*")
		if changesFirst {
			return call.Args[0]
		}
		return nil
	}
	method := p.function(call.Fun)
	declared := method.Signature().Recv()
	var changes bool
	switch {
	case isAny(name, "encoding/binary.*") && isAny(method.Name(), "PutUint*"):
		return call.Args[0]
	case p.functions[method] != nil: // its own statements are checked
	case types.IsInterface(declared.Type()):
		changes = isAny(method.Name(), "Write* Read Reset")
	case isAny(name, "math/big.*"):
		changes = declared.Name() == "z" // package big gives that name only to a result
	case isAny(name, "regexp.* encoding/base* log.* log/slog.* time.Location.* strings.Replacer.* sync.Mutex.* sync.RWMutex.*"):
	case isAny(name, kvledger+".Context.*"), takesContext(method.Signature()): // its tables are in the Context
	default:
		changes = has[*types.Pointer](declared.Type()) && !isAny(method.Name(), "Load Len String Bytes Error Cmp* Eq* Lt Gt Sign Is* Clone")
	}
	if changes {
		return receiver
	}
	return nil
}

// memorySearch follows what is changed back to the variable that keeps it.
type memorySearch struct {
	*checker
	change ast.Node
	byCall bool
}

type visit struct {
	variable     *types.Var
	deep, byCall bool
}

// place takes an expression that is itself changed.
func (s memorySearch) place(e ast.Expr) {
	if s.reportKept(e) {
		return
	}
	switch e := ast.Unparen(e).(type) {
	case *ast.SelectorExpr:
		if selection := s.info.Selections[e]; selection != nil && selection.Indirect() {
			s.referent(e.X, false)
		} else {
			s.place(e.X)
		}
	case *ast.IndexExpr:
		if has[*types.Array](s.typeOf(e.X)) {
			s.place(e.X)
		} else {
			s.referent(e.X, false)
		}
	case *ast.StarExpr:
		s.referent(e.X, false)
	}
}

// referent takes a pointer, a map or a slice whose contents are changed. If deep is set, the change is
// behind a further reference within those contents.
func (s memorySearch) referent(e ast.Expr, deep bool) {
	if e == nil || mayBe(s.typeOf(e), types.IsConstType) || s.reportKept(e) { // a string is copied on conversion
		return
	}
	switch e := ast.Unparen(e).(type) {
	case *ast.SelectorExpr:
		s.referent(e.X, true)
	case *ast.IndexExpr:
		s.referent(e.X, true)
	case *ast.StarExpr:
		s.referent(e.X, true)
	case *ast.TypeAssertExpr:
		s.referent(e.X, deep)
	case *ast.SliceExpr:
		s.follow(origin{expr: e.X, address: has[*types.Array](s.typeOf(e.X))}, deep)
	case *ast.UnaryExpr:
		s.follow(origin{expr: e.X, address: e.Op == token.AND}, deep)
	case *ast.CompositeLit:
		if deep && !has[*types.Struct](s.typeOf(e)) { // the fields of a struct have origins of their own
			for _, element := range e.Elts {
				s.referent(element, deep)
			}
		}
	case *ast.KeyValueExpr:
		s.referent(e.Value, deep)
	case *ast.CallExpr:
		name := s.name(e.Fun)
		copiesOnlyElements := deep && isAny(name, "maps.Clone slices.Clone")
		if s.converted(e) != nil || name == "append" || copiesOnlyElements {
			s.referent(e.Args[0], deep)
		}
	}
	s.followVariable(s.holder(origin{expr: e}), deep)
}

func (s memorySearch) followVariable(v *types.Var, deep bool) {
	step := visit{v, deep, s.byCall}
	if v == nil || s.visited[step] {
		return
	}
	s.visited[step] = true
	for _, o := range s.origins[v] {
		s.follow(o, deep)
	}
}

func (s memorySearch) follow(o origin, deep bool) {
	switch {
	case o.bound && !s.inBlock(o.expr):
		s.report(s.change, "a change to "+types.ExprString(o.expr)+", which a method value keeps,", retained)
	case o.address:
		s.place(o.expr)
		if deep {
			s.referent(o.expr, true)
		}
	case o.result > 0:
		s.followVariable(s.holder(o), deep)
	default:
		s.referent(o.expr, deep || o.element)
	}
}

// reportKept reports the change if an expression names a variable that outlives a transaction. It
// returns true if the search ends there.
func (s memorySearch) reportKept(e ast.Expr) bool {
	v := s.variable(e)
	switch {
	case v == nil || v.IsField():
		return false
	case isGlobal(v):
		// The methods of another module's global, such as a default logger, are that module's affair.
		if !s.runsAtStart(e, map[*types.Func]bool{}) && (s.isOwn(v) || !s.byCall) {
			s.report(e, "a change to the global "+v.Name(), retained)
		}
		return true
	case s.isCaptured(v, e):
		s.report(s.change, "a change to "+v.Name()+", which a closure keeps,", retained)
		return true
	}
	return false
}

// runsAtStart reports whether a node runs only while the program's globals are initialized.
func (c *checker) runsAtStart(n ast.Node, seen map[*types.Func]bool) bool {
	switch function := c.enclosing(n).(type) {
	case *ast.FuncLit:
		return c.callOf(function) != nil && c.runsAtStart(function, seen)
	case *ast.FuncDecl:
		f := c.function(function.Name)
		if function.Recv != nil { // an interface may call it
			return false
		}
		if f.Name() == "init" || seen[f] {
			return true
		}
		seen[f] = true
		return len(c.uses[f]) > 0 && all(c.uses[f], func(use *ast.Ident) bool { return c.callOf(use) != nil && c.runsAtStart(use, seen) })
	}
	return true
}

// isCaptured reports whether a use of a variable is in a closure that outlives the variable's function.
// Those are the functions of an App with their helpers, and closures that are returned to initialize a global.
func (c *checker) isCaptured(v *types.Var, use ast.Node) bool {
	for function := c.enclosing(use); function != nil && !declaredIn(v, function); function = c.enclosing(function) {
		if c.kept[function] {
			return true
		}
		_, isReturned := c.parents[function].(*ast.ReturnStmt)
		if isReturned && c.runsAtStart(function, map[*types.Func]bool{}) {
			return true
		}
	}
	return false
}

// recordKept finds the functions of an App, which get a Context although they were made without one.
func (c *checker) recordKept(n ast.Node) {
	literal, ok := n.(*ast.FuncLit)
	if !ok || !takesContext(c.signature(literal)) {
		return
	}
	if _, user := c.called(c.parents[literal]); !isAnyOf(user, kvledger, "State.View State.Prove Verify") {
		c.keep(literal)
	}
}

// keep records a closure that lives as long as an App, and so do the closures that it has captured.
func (c *checker) keep(closure *ast.FuncLit) {
	if c.kept[closure] || c.inBlock(closure) {
		return
	}
	c.kept[closure] = true
	for n := range ast.Preorder(closure) {
		id, ok := n.(*ast.Ident)
		if !ok || !has[*types.Signature](c.typeOf(id)) || declaredIn(c.variable(id), closure) {
			continue
		}
		for _, source := range c.sources(id) {
			if helper, ok := source.(*ast.FuncLit); ok {
				c.keep(helper)
			}
		}
	}
}

// inBlock reports whether a node is within a function that has a Context.
func (p *program) inBlock(n ast.Node) bool {
	function := p.enclosing(n)
	return function != nil && (takesContext(p.signature(function)) || p.inBlock(function))
}
