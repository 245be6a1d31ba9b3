package serviceotel_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/service/serviceotel"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func ExampleTracers() {
	ended := tracetest.NewSpanRecorder() // in production: trace.WithBatcher(exporter)
	provider := trace.NewTracerProvider(trace.WithSpanProcessor(ended))
	tracers := serviceotel.Tracers(provider) // for service.Config.Trace

	// While it serves a request, the replica emits events such as these.
	ctx, request := provider.Tracer("shop").Start(context.Background(), "PUT /cart")
	defer request.End()
	tracers.Apply.Emit(ctx, service.ApplyEvent{Commands: 1, Took: time.Millisecond})
	tracers.Call.Emit(ctx, service.CallEvent{Kind: "propose", Took: time.Second, Err: errors.New("no leader")})

	for _, span := range ended.Ended() {
		fmt.Println(span.Name(), span.EndTime().Sub(span.StartTime()), span.Status().Code, span.Parent().Equal(request.SpanContext()))
	}
	// Output:
	// apply 1ms Unset false
	// propose 1s Error true
}
