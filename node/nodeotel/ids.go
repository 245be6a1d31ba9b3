package nodeotel

import (
	"context"
	"crypto/rand"

	"go.opentelemetry.io/otel/trace"

	"github.com/synodkit/synod/chain"
)

// IDs is an IDGenerator for the OpenTelemetry SDK. It derives the IDs of a node's spans from the hash
// of the transaction or block. All other spans get random IDs.
type IDs struct{}

type wantedIDs struct{}

// NewIDs returns the IDs of a span without a parent.
func (g IDs) NewIDs(ctx context.Context) (trace.TraceID, trace.SpanID) {
	wanted, _ := ctx.Value(wantedIDs{}).(trace.SpanContext)
	id := wanted.TraceID()
	for !id.IsValid() {
		rand.Read(id[:])
	}
	return id, g.NewSpanID(ctx, id)
}

// NewSpanID returns the ID of a span in an existing trace.
func (IDs) NewSpanID(ctx context.Context, _ trace.TraceID) trace.SpanID {
	wanted, _ := ctx.Value(wantedIDs{}).(trace.SpanContext)
	id := wanted.SpanID()
	for !id.IsValid() {
		rand.Read(id[:])
	}
	return id
}

// idsOf returns the IDs of a node's span. A submit span has those for no node, which all can derive.
func idsOf(subject chain.Hash, node string) trace.SpanContext {
	h := chain.HashOf(append(subject[:], node...))
	return trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID(subject[:]), SpanID: trace.SpanID(h[:])})
}

func wanting(ctx context.Context, ids trace.SpanContext) context.Context {
	return context.WithValue(ctx, wantedIDs{}, ids)
}
