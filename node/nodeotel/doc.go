// Package nodeotel turns a node's events into spans of an OpenTelemetry TracerProvider. A program
// that imports package node but not this one links no OpenTelemetry code.
//
//	provider := sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter), sdktrace.WithIDGenerator(nodeotel.IDs{}))
//	config.Trace = nodeotel.Tracers(provider, "node0")
//
// # Concepts
//
// A transaction has the span "submit transaction" on the node that got it from a client, and
// "relay transaction" on each other node. A block has the span "adopt block" on each node, with the
// consensus events of its height. All have the hash of their subject as an attribute.
//
// With [IDs], a trace's ID is the first half of that hash, so nodes add to the same trace without
// sending any context to each other. Relay spans are then children of the submit span, and both are
// linked to the block's trace. Without it, each span is a trace of its own. The provider's sampler
// decides in both cases.
//
// # Concurrency
//
// The tracers may be called from any task. They end spans on the node's own tasks, so use a batching
// span processor: a synchronous exporter would delay the node.
//
// # Limits
//
// At least the 32,768 newest pending transactions are followed, and 128 consensus events are kept for
// each of 16 heights.
package nodeotel
