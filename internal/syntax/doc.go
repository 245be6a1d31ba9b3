// Package syntax finds the function or method that an expression names, for Synod's checkers of source code.
// It needs the types of that code, since f[T] and handlers[i] have the same syntax.
package syntax
