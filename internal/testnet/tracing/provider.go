package tracing

import (
	"context"
	"fmt"
	"os"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/nodeotel"
)

const flushTimeout = 2 * time.Second

// Config describes the provider of one node. All fields are required.
type Config struct {
	Endpoint      string // the result of FromEnv, or an HTTP URL, which gets /v1/traces if it has no path
	Node, Network string
	Warn          func(error)
}

// Provider exports the events that its tracers receive.
type Provider struct {
	node.Tracers
	spans    *sdk.TracerProvider
	exporter sdk.SpanExporter
}

// New returns a provider, which must be run, or nil if the environment named an unusable endpoint.
func New(ctx context.Context, c Config) (*Provider, error) {
	ambient := c.Endpoint == FromEnv(os.Getenv)
	if !ambient {
		c.Endpoint = withDefaultPath(c.Endpoint)
	}
	grpc := ambient && wantsGRPC(os.Getenv)
	exporter, err := newExporter(ctx, c.Endpoint, grpc)
	if err != nil && ambient {
		c.Warn(fmt.Errorf("tracing is off, because of the OTEL_EXPORTER_OTLP variables: %w", err))
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	described, err := resource.New(ctx, resource.WithAttributes(
		attribute.String("service.name", c.Node), attribute.String("service.namespace", c.Network),
		attribute.String("service.instance.id", c.Node),
	), resource.WithTelemetrySDK(), resource.WithFromEnv())
	if err != nil {
		c.Warn(fmt.Errorf("OTEL_RESOURCE_ATTRIBUTES: %w", err)) // the valid attributes are used
	}
	spans := sdk.NewTracerProvider(
		sdk.WithBatcher(&warning{SpanExporter: exporter, warn: c.Warn}, batching(c.Warn)...),
		sdk.WithResource(described), sdk.WithIDGenerator(nodeotel.IDs{}),
	)
	return &Provider{nodeotel.Tracers(spans, c.Node), spans, exporter}, nil
}

// Run waits until ctx ends, exports what is left for up to two seconds, and returns ctx's error.
func (p *Provider) Run(ctx context.Context) error {
	<-ctx.Done()
	flush, cancel := env.WithTimeout(env.WithoutCancel(ctx), flushTimeout)
	defer cancel()
	if p.spans.Shutdown(flush) != nil {
		_ = p.exporter.Shutdown(flush) // interrupts the retries, whose failure is then reported
	}
	return ctx.Err()
}

// warning sends failures to the node's log instead of the SDK's global handler. The SDK makes one
// call at a time.
type warning struct {
	sdk.SpanExporter
	warn   func(error)
	warned time.Time
}

func (w *warning) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	err := w.SpanExporter.ExportSpans(ctx, spans)
	if now := env.Now(ctx); err != nil && now.Sub(w.warned) >= time.Minute {
		w.warned = now
		w.warn(fmt.Errorf("tracing: dropped %d spans: %w", len(spans), err))
	}
	return nil
}
