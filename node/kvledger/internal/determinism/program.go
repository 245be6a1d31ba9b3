package determinism

import (
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"github.com/synodkit/synod/internal/syntax"
)

const (
	synod     = "github.com/synodkit/synod"
	kvledger  = synod + "/node/kvledger"
	bank      = kvledger + "/bank"
	publicKey = synod + "/chain/sign.PublicKey"
)

// program holds the packages under check, and answers questions about their syntax.
type program struct {
	home     string // findings name their files from this directory
	files    *token.FileSet
	info     *types.Info
	syntax   []*ast.File
	skipped  []*ast.File     // these are for other builds
	own      map[string]bool // by import path: the package is under check
	standard map[string]bool // by import path: it comes with Go
	hasBank  bool            // among the imports, however indirect

	parents   map[ast.Node]ast.Node
	uses      map[types.Object][]*ast.Ident
	functions map[*types.Func]*ast.FuncDecl
	methods   map[string][]*types.Func // by name
	origins   map[*types.Var][]origin
	pure      map[*types.Func]bool   // the answers so far
	panics    map[*types.Func]bool   // likewise
	keySorts  map[*ast.CallExpr]bool // sorts without ties, as the check of the loop before each has found
}

func newProgram(home string) *program {
	return &program{
		home:  home,
		files: token.NewFileSet(),
		info: &types.Info{
			Types:      map[ast.Expr]types.TypeAndValue{},
			Defs:       map[*ast.Ident]types.Object{},
			Uses:       map[*ast.Ident]types.Object{},
			Selections: map[*ast.SelectorExpr]*types.Selection{},
		},
		own:       map[string]bool{},
		standard:  map[string]bool{},
		parents:   map[ast.Node]ast.Node{},
		uses:      map[types.Object][]*ast.Ident{},
		functions: map[*types.Func]*ast.FuncDecl{},
		methods:   map[string][]*types.Func{},
		origins:   map[*types.Var][]origin{},
		pure:      map[*types.Func]bool{},
		panics:    map[*types.Func]bool{},
		keySorts:  map[*ast.CallExpr]bool{},
	}
}

func (p *program) index() {
	for _, file := range p.syntax {
		ast.PreorderStack(file, nil, func(n ast.Node, outer []ast.Node) bool {
			if len(outer) > 0 {
				p.parents[n] = outer[len(outer)-1]
			}
			if id, ok := n.(*ast.Ident); ok && p.info.Uses[id] != nil {
				p.uses[p.object(id)] = append(p.uses[p.object(id)], id)
			}
			if declared, ok := n.(*ast.FuncDecl); ok && declared.Body != nil {
				f := p.function(declared.Name)
				p.functions[f] = declared
				if declared.Recv != nil {
					p.methods[f.Name()] = append(p.methods[f.Name()], f)
				}
			}
			return true
		})
	}
	for _, file := range p.syntax {
		for n := range ast.Preorder(file) {
			p.recordOrigins(n)
		}
	}
}

// object returns what a name, a field or a method stands for, or nil. It ignores type arguments.
func (p *program) object(e ast.Expr) types.Object {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		switch o := p.info.ObjectOf(e).(type) {
		case *types.Func:
			return o.Origin()
		case *types.Var:
			return o.Origin()
		default:
			return o
		}
	case *ast.SelectorExpr:
		return p.object(e.Sel)
	case *ast.IndexExpr:
		if p.info.Types[e.Index].IsType() {
			return p.object(e.X)
		}
	case *ast.IndexListExpr:
		return p.object(e.X)
	}
	return nil
}

func (p *program) variable(e ast.Expr) *types.Var {
	v, _ := p.object(e).(*types.Var)
	return v
}

func (p *program) function(e ast.Expr) *types.Func {
	f, _ := p.object(e).(*types.Func)
	return f
}

// name returns a text like len, time.Now or math/big.Int.Add. It is empty for locals and fields.
func (p *program) name(e ast.Expr) string {
	o := p.object(e)
	if f, ok := o.(*types.Func); ok && f.Signature().Recv() != nil {
		return typeName(f.Signature().Recv().Type()) + "." + f.Name()
	}
	switch {
	case o == nil:
		return ""
	case o.Pkg() == nil:
		return o.Name()
	case isGlobal(o):
		return o.Pkg().Path() + "." + o.Name()
	}
	return ""
}

// called returns an expression as a call, with the name of its function. Otherwise it returns nil.
func (p *program) called(n ast.Node) (*ast.CallExpr, string) {
	e, _ := n.(ast.Expr)
	if call, ok := ast.Unparen(e).(*ast.CallExpr); ok {
		return call, p.name(call.Fun)
	}
	return nil, ""
}

// callOf returns the call of a function's name or literal, or nil if the function is used as a value.
func (p *program) callOf(f ast.Expr) *ast.CallExpr {
	switch outer := p.parents[f].(type) {
	case *ast.CallExpr:
		if outer.Fun == f {
			return outer
		}
	case *ast.SelectorExpr, *ast.IndexExpr, *ast.IndexListExpr, *ast.ParenExpr:
		if p.object(outer.(ast.Expr)) == p.object(f) {
			return p.callOf(outer.(ast.Expr))
		}
	}
	return nil
}

// receiver returns x for the method x.M, and nil for any other expression.
func (p *program) receiver(f ast.Expr) ast.Expr {
	s := syntax.Selector(p.info, f)
	if selection := p.info.Selections[s]; selection != nil && selection.Kind() == types.MethodVal {
		return s.X
	}
	return nil
}

// converted returns x for the conversion T(x), and nil for any other expression.
func (p *program) converted(e ast.Expr) ast.Expr {
	if call, _ := p.called(e); call != nil && p.info.Types[call.Fun].IsType() {
		return call.Args[0]
	}
	return nil
}

// enclosing returns the nearest function declaration or literal around a node, or nil.
func (p *program) enclosing(n ast.Node) ast.Node {
	for n = p.parents[n]; n != nil; n = p.parents[n] {
		switch n.(type) {
		case *ast.FuncDecl, *ast.FuncLit:
			return n
		}
	}
	return nil
}

// signature takes a function declaration or literal.
func (p *program) signature(function ast.Node) *types.Signature {
	if declared, ok := function.(*ast.FuncDecl); ok {
		return p.function(declared.Name).Signature()
	}
	return p.info.TypeOf(function.(*ast.FuncLit)).(*types.Signature)
}

// following returns the statements after one in its block.
func (p *program) following(s ast.Stmt) []ast.Stmt {
	var list []ast.Stmt
	switch block := p.parents[s].(type) {
	case *ast.BlockStmt:
		list = block.List
	case *ast.CaseClause:
		list = block.Body
	}
	if i := slices.Index(list, s); i >= 0 {
		return list[i+1:]
	}
	return nil
}

// assigned returns what the results of a call are assigned to, or nil.
func (p *program) assigned(call *ast.CallExpr) []ast.Expr {
	if s, ok := p.parents[call].(*ast.AssignStmt); ok && len(s.Rhs) == 1 {
		return s.Lhs
	}
	return nil
}

// typeOf returns an invalid type instead of nil, as for the name of a package.
func (p *program) typeOf(e ast.Expr) types.Type {
	if t := p.info.TypeOf(e); t != nil {
		return t
	}
	return types.Typ[types.Invalid]
}

func (p *program) constantText(e ast.Expr) (text string, ok bool) {
	if value := p.info.Types[e].Value; value != nil && value.Kind() == constant.String {
		return constant.StringVal(value), true
	}
	return "", false
}

func (p *program) isOwn(o types.Object) bool { return o.Pkg() != nil && p.own[o.Pkg().Path()] }

func isGlobal(o types.Object) bool { return o.Pkg() != nil && o.Parent() == o.Pkg().Scope() }

func declaredIn(v *types.Var, n ast.Node) bool {
	return v != nil && !v.IsField() && n.Pos() <= v.Pos() && v.Pos() < n.End()
}

// sameText reports whether two expressions are written alike. It is false for a literal with contents,
// which types.ExprString abbreviates.
func sameText(a, b ast.Expr) bool {
	text := types.ExprString(a)
	return text == types.ExprString(b) && !strings.Contains(text, "…") && !strings.Contains(text, " literal)")
}

// isAny reports whether a name is in a list that spaces separate. A final * stands for any ending.
func isAny(name, list string) bool {
	for pattern := range strings.FieldsSeq(list) {
		prefix, isPrefix := strings.CutSuffix(pattern, "*")
		if name == pattern || isPrefix && strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// isAnyOf is like isAny for the members of one package or type.
func isAnyOf(name, owner, list string) bool {
	member, ok := strings.CutPrefix(name, owner+".")
	return ok && isAny(member, list)
}
