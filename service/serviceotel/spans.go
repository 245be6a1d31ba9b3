package serviceotel

import (
	"context"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service"
)

// Tracers returns a value for service.Config.Trace or ClientConfig.Trace, with Call and Apply set. With a
// nil provider all tracers are off.
func Tracers(provider trace.TracerProvider) service.Tracers {
	if provider == nil {
		return service.Tracers{}
	}
	tracer := provider.Tracer("github.com/synodkit/synod/service")
	return service.Tracers{
		Call: func(ctx context.Context, e service.CallEvent) {
			attributes := []attribute.KeyValue{attribute.String("synod.group", valid(e.Group))}
			if e.Name != "" {
				attributes = append(attributes, attribute.String("synod.query", valid(e.Name)))
			}
			record(ctx, tracer, e.Kind, e.Took, e.Err, trace.WithSpanKind(trace.SpanKindClient), trace.WithAttributes(attributes...))
		},
		Apply: func(ctx context.Context, e service.ApplyEvent) {
			record(ctx, tracer, "apply", e.Took, e.Err, trace.WithNewRoot(), trace.WithAttributes(
				attribute.String("synod.group", valid(e.Group)), attribute.Int64("synod.index", int64(e.Index)), attribute.Int("synod.commands", e.Commands),
			))
		},
	}
}

// record makes a span that ends now.
func record(ctx context.Context, tracer trace.Tracer, name string, took time.Duration, err error, options ...trace.SpanStartOption) {
	now := env.Now(ctx)
	_, span := tracer.Start(ctx, name, append(options, trace.WithTimestamp(now.Add(-took)))...)
	if err != nil {
		span.SetStatus(codes.Error, valid(err.Error()))
	}
	span.End(trace.WithTimestamp(now))
}

// valid replaces invalid UTF-8, for which protobuf would refuse the whole batch.
func valid(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }
