// Package thin has interfaces for the private fields of widely imported structs.
//
// Go compiles every method of a generic type again in each package that can reach the type. A field of
// one of these types costs importers nothing, and its owner an indirect call. stmvet and the check for
// writes in place recognize this package by its path.
package thin
