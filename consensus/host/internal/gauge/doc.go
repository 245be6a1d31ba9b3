// Package gauge shares a measured duration or a flag with rules, which can read no stm.Var.
//
// # Concurrency
//
// Any task may read or set a gauge.
//
// # Limits
//
// Nobody can wait for a change.
package gauge
