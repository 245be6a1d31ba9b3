package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"

	"github.com/synodkit/synod/internal/syntax"
)

// calleeName names a function as in "append", "slices.Sort" and "~/stm.Var.Get".
func (c *vet) calleeName(call *ast.CallExpr) string {
	if _, _, fn := c.known(call); fn != nil {
		return c.lib.key(fn.Pkg()) + "." + nameOf(fn)
	}
	return c.builtin(call)
}

// results evaluates a call.
func (f *flow) results(call *ast.CallExpr) []*sharing {
	if f.info.Types[call.Fun].IsType() {
		return []*sharing{f.value(call.Args[0])}
	}
	receiver := f.receiver(call.Fun)
	args := f.values(call.Args)
	if result, ok := f.standard(call, receiver, args); ok {
		return []*sharing{result}
	}
	if value, ok := f.ownWrite(call, args); ok {
		return []*sharing{value}
	}
	k, _, fn := f.known(call)
	switch {
	case k.rule == "commit" || k.rule == "later":
		return nil
	case f.loads(call):
		return []*sharing{f.loaded(f.typeOf(call))}
	case fn == nil || f.declarationOf(fn) != nil:
		return f.invoke(call.Fun, receiver, f.packed(call, args), call.Args)
	}
	return f.foreign(call, fn, receiver, args)
}

// lastSet is a call of Var.Set, which has certainly run for the rest of its block.
type lastSet struct {
	from, to token.Pos
	value    *sharing
}

// ownWrite notes a Set, and returns its value for a Get that follows it.
func (f *flow) ownWrite(call *ast.CallExpr, args []*sharing) (value *sharing, ok bool) {
	switch f.calleeName(call) {
	case "~/stm.Var.Set":
		block := f.pass.Pkg.Scope().Innermost(call.Pos())
		f.top().sets[types.ExprString(f.subject(call))] = lastSet{call.End(), block.End(), nth(args, 1)}
	case "~/stm.Var.Get":
		set := f.top().sets[types.ExprString(f.subject(call))]
		return set.value, set.from <= call.Pos() && call.Pos() < set.to
	}
	return nil, false
}

// receiver locates the x of the method x.M, with the embedded fields that the selector leaves out.
func (f *flow) receiver(fun ast.Expr) location {
	if x := syntax.Selector(f.info, fun); x != nil {
		if sel := f.info.Selections[x]; sel != nil && sel.Kind() == types.MethodVal {
			return f.indirect(f.fields(f.locate(x.X), sel.Index()[:len(sel.Index())-1]))
		}
	}
	return location{}
}

// packed gathers the last arguments of a variadic call in a slice.
func (f *flow) packed(call *ast.CallExpr, args []*sharing) []*sharing {
	sig, ok := underlying(f.info.TypeOf(call.Fun)).(*types.Signature)
	if !ok || !sig.Variadic() || call.Ellipsis.IsValid() || len(args) < sig.Params().Len() {
		return args
	}
	last := sig.Params().Len() - 1
	var rest *sharing
	for _, arg := range args[last:] {
		rest = either(rest, arg)
	}
	return append(args[:last:last], holding(elements, rest))
}

// loads recognizes v.Load(ctx) and stm.Query(ctx, v.Get).
func (f *flow) loads(call *ast.CallExpr) bool {
	name := f.calleeName(call)
	if name == "~/stm.Query" && len(call.Args) == 2 {
		return f.calleeName(&ast.CallExpr{Fun: call.Args[1]}) == "~/stm.Var.Get"
	}
	return name == "~/stm.Var.Load"
}

// loaded returns a value that was read for use outside a transaction. Only a slice or a map itself
// counts as shared there, since a pointer may lead to something that the caller owns. An append is
// fine too: nothing undoes it, and only a single writer can Store what it has derived from a Load.
func (f *flow) loaded(t types.Type) *sharing {
	switch underlying(t).(type) {
	case *types.Slice, *types.Map:
		return (&sharing{readIn: f.top(), clipped: true}).with(elements, nil).with(mapKeys, nil)
	}
	return nil
}

func (f *flow) declarationOf(fn *types.Func) *ast.FuncDecl {
	if fn == nil {
		return nil
	}
	name, ok := f.defs[fn.Origin()]
	if !ok {
		return nil
	}
	decl, _ := name.Parent().Node().(*ast.FuncDecl)
	return decl
}

// invoke follows a call of a literal or of a function of this package. written are the arguments
// as they stand in the call, if it is in this package.
func (f *flow) invoke(fun ast.Expr, receiver location, args []*sharing, written []ast.Expr) []*sharing {
	_, _, fn := f.known(&ast.CallExpr{Fun: fun})
	if fn == nil {
		if s := f.value(fun); s != nil && s.literal != nil && (f.inBody() || !f.takesTx(s.literal.Type)) {
			return f.enter(nil, s.literal.Type, s.literal.Body, args)
		}
	}
	decl := f.declarationOf(fn)
	if decl == nil || !f.canEnter(decl.Type, decl.Body) || decl.Recv != nil && receiver.root == nil {
		f.forget(fn, receiver, written)
		return nil
	}
	given := receiver.value != nil || slices.ContainsFunc(args, func(s *sharing) bool { return s != nil })
	if !given && (!f.takesTx(decl.Type) || decl.Type.Results == nil) {
		return nil
	}
	var self types.Object
	if names := f.declared(decl.Recv); len(names) > 0 {
		self = names[0]
	}
	f.bind(self, receiver.value)
	if hasPointerReceiver(fn) {
		f.bind(self, receiver.address())
	}
	results := f.enter(fun, decl.Type, decl.Body, args)
	if hasPointerReceiver(fn) {
		f.store(receiver, f.vars[self].part(pointee))
	}
	for i, param := range f.declared(decl.Type.Params) {
		if i < len(written) && !f.vars[param].shared() {
			f.storeThrough(written[i], f.vars[param].part(pointee))
		}
	}
	return results
}

func (f *flow) inBody() bool {
	return slices.ContainsFunc(f.stack, func(on *frame) bool { return f.takesTx(on.typ) })
}

func hasPointerReceiver(fn *types.Func) bool {
	if fn == nil || fn.Signature().Recv() == nil {
		return false
	}
	_, ok := underlying(fn.Signature().Recv().Type()).(*types.Pointer)
	return ok
}

// storeThrough records what a callee has left behind an argument p or &x.
func (f *flow) storeThrough(arg ast.Expr, s *sharing) {
	if _, ok := underlying(f.info.TypeOf(arg)).(*types.Pointer); !ok || f.owner(arg) == nil {
		return
	}
	if address, ok := ast.Unparen(arg).(*ast.UnaryExpr); ok && address.Op == token.AND {
		f.store(f.locate(address.X), s)
		return
	}
	f.store(f.indirect(f.locate(arg)), s)
}

// forget assumes that a function which is not followed has put copies into all that it could write.
func (f *flow) forget(fn *types.Func, receiver location, args []ast.Expr) {
	if hasPointerReceiver(fn) {
		f.store(receiver, nil)
	}
	for _, arg := range args {
		f.storeThrough(arg, nil)
	}
}

// foreign evaluates a call into another package, which may call the functions that it is given.
func (f *flow) foreign(call *ast.CallExpr, fn *types.Func, receiver location, args []*sharing) (results []*sharing) {
	sig := fn.Origin().Signature()
	held := f.heldBy(fn, receiver, args)
	var chosen *sharing
	for i, arg := range call.Args {
		if _, ok := underlying(f.info.TypeOf(arg)).(*types.Signature); !ok || sig.Params().Len() == 0 {
			continue
		}
		var given []*sharing
		if callback, ok := underlying(sig.Params().At(min(i, sig.Params().Len()-1)).Type()).(*types.Signature); ok {
			for param := range callback.Params().Variables() {
				given = append(given, contents(param.Type(), held))
			}
		}
		if f.calleeName(&ast.CallExpr{Fun: arg}) == "~/stm.Var.Get" {
			chosen = &sharing{readIn: f.top()}
		}
		before := maps.Clone(f.vars)
		chosen = either(chosen, nth(f.invoke(arg, f.receiver(arg), given, nil), 0))
		f.vars = merged(before, f.vars)
	}
	if name := f.calleeName(call); name == "~/stm.OrElse" || name == "~/stm.Select" {
		return []*sharing{chosen}
	}
	f.forget(fn, receiver, call.Args)
	for result := range sig.Results().Variables() {
		results = append(results, contents(result.Type(), held))
	}
	return results
}

// heldBy returns the sharing of the values that a function of a container hands out.
func (f *flow) heldBy(fn *types.Func, receiver location, args []*sharing) *sharing {
	pkg := f.lib.key(fn.Pkg())
	switch {
	case pkg == "slices" || pkg == "maps":
		return nth(args, 0).part(elements)
	case pkg == "~/stm/persist":
		return receiver.value.part(elements)
	case fn.Signature().Recv() == nil || fn.Signature().Params().Len() == 0:
		return nil
	case strings.HasPrefix(pkg+"/", "~/stm/") || strings.HasPrefix(pkg, "~/sync/"):
		if first := fn.Signature().Params().At(0).Type(); f.lib.isTx(first) || is(first, f.lib.path+"/compat", "Tx") {
			return &sharing{readIn: f.top()}
		}
	}
	return nil
}
