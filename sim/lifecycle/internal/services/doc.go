// Package services is the life-cycle campaign for state machines of package service.
//
// # Concurrency
//
// A run belongs to one simulation, whose tasks run one at a time, so they share plain fields.
//
// # Errors
//
// A run ends at the first objection of an oracle, with a trial.Violation.
//
// # Limits
//
// Signatures of consensus messages are replaced by hashes.
package services
