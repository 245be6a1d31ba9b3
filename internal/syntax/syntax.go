package syntax

import (
	"go/ast"
	"go/types"
)

// WithoutTypeArguments returns f for the instance f[T] of a generic function or method, and any other
// expression as it is. It drops parentheses.
func WithoutTypeArguments(info *types.Info, e ast.Expr) ast.Expr {
	e = ast.Unparen(e)
	var indexed ast.Expr
	switch e := e.(type) {
	case *ast.IndexExpr:
		indexed = e.X
	case *ast.IndexListExpr:
		indexed = e.X
	default:
		return e
	}
	if _, isFunction := info.TypeOf(indexed).(*types.Signature); !isFunction { // as in handlers[i]
		return e
	}
	return ast.Unparen(indexed)
}

// Selector returns x.M for x.M and x.M[T], and nil for any other expression.
func Selector(info *types.Info, e ast.Expr) *ast.SelectorExpr {
	selector, _ := WithoutTypeArguments(info, e).(*ast.SelectorExpr)
	return selector
}
