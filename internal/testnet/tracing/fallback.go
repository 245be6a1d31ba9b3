package tracing

import (
	"context"
	"errors"

	sdk "go.opentelemetry.io/otel/sdk/trace"
)

// orDefaultPath lets the exporter for a URL without a path fall back to /v1/traces. OpenTelemetry
// specifies the root for such a URL, but v0.3.0 used that path.
func orDefaultPath(ctx context.Context, exact sdk.SpanExporter, endpoint string) (sdk.SpanExporter, error) {
	completed := withDefaultPath(endpoint)
	if completed == endpoint {
		return exact, nil
	}
	other, err := newExporter(ctx, completed, false)
	if err != nil {
		return nil, errors.Join(err, exact.Shutdown(ctx))
	}
	return &fallback{exporters: [2]sdk.SpanExporter{exact, other}}, nil
}

// fallback tries two exporters, beginning with the last that worked. The SDK makes one export at a time.
type fallback struct {
	exporters [2]sdk.SpanExporter
	preferred int
}

func (f *fallback) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	err := f.exporters[f.preferred].ExportSpans(ctx, spans)
	other := 1 - f.preferred
	if err == nil || f.exporters[other].ExportSpans(ctx, spans) != nil {
		return err
	}
	f.preferred = other
	return nil
}

func (f *fallback) Shutdown(ctx context.Context) error {
	return errors.Join(f.exporters[0].Shutdown(ctx), f.exporters[1].Shutdown(ctx))
}
