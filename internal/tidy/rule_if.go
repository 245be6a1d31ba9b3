package tidy

import (
	"go/ast"
	"go/types"
	"path"
)

// ifRule also reads the nested modules. A file of v0.1.0 is excused by its name, as in
// "allow if stm nest.go".
func ifRule() Rule {
	return Rule{
		Name:  "if",
		Holds: "the condition of an if tests the result of the statement in its header",
		Tree:  func(p *Pass) { p.checkIfs(".", p.Tree) },
	}
}

// checkIfs reports the hidden statements of the module in the directory root, and of those below it.
func (p *Pass) checkIfs(root string, module *Tree) {
	for _, pkg := range module.Packages {
		for _, f := range pkg.Production() {
			for _, s := range ifsWithHiddenStatement(f) {
				if p.Policy.Allows(p.rule.Name, path.Join(root, pkg.Dir), path.Base(f.Path)) {
					continue
				}
				p.ReportLine(path.Join(root, f.Path), module.Fset.Position(s.Pos()).Line,
					"the condition does not test this statement's result: put the statement on a line of its own")
			}
		}
	}
	for dir, nested := range module.Nested {
		p.checkIfs(path.Join(root, dir), nested)
	}
}

// ifsWithHiddenStatement returns the hand-written ifs whose header has a statement that a reader
// would mistake for a part of the condition.
func ifsWithHiddenStatement(f *File) []*ast.IfStmt {
	if f.Generated {
		return nil
	}
	var found []*ast.IfStmt
	for node := range ast.Preorder(f.AST) {
		s, isIf := node.(*ast.IfStmt)
		if isIf && s.Init != nil && !testsResult(s.Cond, s.Init) {
			found = append(found, s)
		}
	}
	return found
}

// testsResult reports whether a condition names something that a statement writes.
func testsResult(condition ast.Expr, statement ast.Stmt) bool {
	var targets []ast.Expr
	switch s := statement.(type) {
	case *ast.AssignStmt:
		targets = s.Lhs
	case *ast.IncDecStmt:
		targets = []ast.Expr{s.X}
	}
	for node := range ast.Preorder(condition) {
		operand, isExpression := node.(ast.Expr)
		if !isExpression {
			continue
		}
		for _, target := range targets {
			if types.ExprString(operand) == types.ExprString(target) {
				return true
			}
		}
	}
	return false
}
