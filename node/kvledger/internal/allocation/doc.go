// Package allocation reads the first balances and owners of a chain from JSON or CSV.
//
// A genesis may hold such a file, and nodes read it at each start. So a file that was accepted once
// must be accepted for ever, with the same meaning.
//
// # Errors
//
// An error names the line and the value. Whatever has two possible meanings is an error.
//
// # Limits
//
// An amount is a whole number below 2^64. The file and the set of its holders are held in memory.
package allocation
