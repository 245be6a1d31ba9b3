// Package tracing sets up the OpenTelemetry SDK for one node of a testnet. The SDK reads most OTEL_
// variables itself. This package adds those that choose the exporter, and defaults that suit a node.
//
// # Concurrency
//
// The SDK exports on a goroutine of its own, which ends with [Provider.Run].
//
// # Errors
//
// A failed export is reported to Config.Warn, at most once a minute, and its spans are dropped. The
// environment may be meant for other programs, so an unusable endpoint from there is only a warning.
//
// # Limits
//
// By default 8,192 spans wait for export, and further ones are dropped.
package tracing
