// Package serviceotel turns the events of a service's replica or client into spans of an OpenTelemetry
// TracerProvider. A program that imports package service but not this one links no OpenTelemetry code.
//
//	config.Trace = serviceotel.Tracers(provider)
//
// # Concepts
//
// Each call is a child of the span in the caller's context, and covers all its retries. Each applied batch
// of commands is a trace of its own.
//
// # Concurrency
//
// The tracers end spans on the service's own tasks, so use a batching span processor.
//
// # Limits
//
// No trace context travels with a command, so a call is not linked to the spans of other members.
package serviceotel
