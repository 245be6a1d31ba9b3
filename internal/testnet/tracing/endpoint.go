package tracing

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"strings"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"github.com/synodkit/synod/internal/redact"
)

const tracesPath = "/v1/traces"

// FromEnv returns the endpoint that OpenTelemetry's environment variables name, or "".
func FromEnv(getenv func(string) string) string {
	exporters := strings.ToLower(cmp.Or(getenv("OTEL_TRACES_EXPORTER"), "otlp"))
	if strings.EqualFold(getenv("OTEL_SDK_DISABLED"), "true") || !strings.Contains(exporters, "otlp") {
		return ""
	}
	if exact := strings.TrimSpace(getenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT")); exact != "" {
		return exact
	}
	base := strings.TrimSpace(getenv("OTEL_EXPORTER_OTLP_ENDPOINT"))
	u, err := url.Parse(base)
	if err != nil || u.Host == "" || wantsGRPC(getenv) {
		return base
	}
	return u.JoinPath(tracesPath).String()
}

// withDefaultPath completes a URL that has no path.
func withDefaultPath(endpoint string) string {
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || u.Path != "" && u.Path != "/" {
		return endpoint
	}
	u.Path = tracesPath
	return u.String()
}

func wantsGRPC(getenv func(string) string) bool {
	return strings.EqualFold(cmp.Or(getenv("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL"), getenv("OTEL_EXPORTER_OTLP_PROTOCOL")), "grpc")
}

func newExporter(ctx context.Context, endpoint string, grpc bool) (sdk.SpanExporter, error) {
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		// A login would pass for a host and a port, and appear in the errors of each export.
		if _, _, err := net.SplitHostPort(endpoint); err == nil && grpc && !strings.Contains(endpoint, "@") {
			return otlptracegrpc.New(ctx, otlptracegrpc.WithEndpoint(endpoint))
		}
		return nil, fmt.Errorf("OTLP endpoint %.200q: want an HTTP URL such as http://localhost:4318", redact.URL(endpoint))
	}
	if grpc {
		return otlptracegrpc.New(ctx, otlptracegrpc.WithEndpointURL(endpoint))
	}
	options := []otlptracehttp.Option{otlptracehttp.WithEndpointURL(u.String())}
	if u.User != nil || u.RawQuery != "" {
		options = append(options, otlptracehttp.WithHTTPClient(newClient(u)))
	}
	return otlptracehttp.New(ctx, options...)
}
