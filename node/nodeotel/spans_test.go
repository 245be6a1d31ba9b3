package nodeotel

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// spansOf returns a node's spans for a block and its transactions, which node0 got from clients.
func spansOf(ctx context.Context, name string, transactions int, options ...sdk.TracerProviderOption) []sdk.ReadOnlySpan {
	ended, tip := tracetest.NewSpanRecorder(), chain.Tip{BlockNo: 7, Point: chain.Point{Slot: 9, Hash: chain.Hash{2}}}
	x := Tracers(sdk.NewTracerProvider(append(options, sdk.WithSpanProcessor(ended))...), name)
	x.Consensus(ctx, host.Event{Kind: host.EventFact, Height: 7, Step: "prevote"})
	x.Consensus(ctx, host.Event{Kind: host.EventRound, Height: 8})
	x.Chain(ctx, chainsel.Event{Verdict: chainsel.Extended, Block: tip})
	for i := range transactions {
		id := chain.HashOf(fmt.Append(nil, i))
		x.Mempool(ctx, mempool.Event{Stage: mempool.Pending, ID: id, Local: name == "node0"})
		x.Mempool(ctx, mempool.Event{Stage: mempool.Included, ID: id, Tip: tip})
	}
	return ended.Ended()
}

func TestNodesAddToTheSameTraces(t *testing.T) {
	a, b := spansOf(t.Context(), "node0", 1, sdk.WithIDGenerator(IDs{})), spansOf(t.Context(), "node1", 1, sdk.WithIDGenerator(IDs{}))
	require.Len(t, b, 2)
	require.Equal(t, a[1].SpanContext(), b[1].Parent())
	require.Equal(t, chain.Hash{2}.String()[:8], a[0].SpanContext().TraceID().String()[:8])
	require.Equal(t, a[0].SpanContext().TraceID(), b[0].SpanContext().TraceID())
	require.NotEqual(t, a[0].SpanContext().SpanID(), b[0].SpanContext().SpanID())
	require.Equal(t, b[0].SpanContext().SpanID(), b[1].Links()[0].SpanContext.SpanID())
	require.Len(t, a[0].Events(), 1)
}

func TestAnyProviderGetsSpansWithoutDanglingReferences(t *testing.T) {
	spans := spansOf(t.Context(), "node1", 1)
	require.Len(t, spans, 2)
	require.False(t, spans[1].Parent().IsValid())
	require.Empty(t, spans[1].Links())
}

func TestNodesSampleTheSameTransactions(t *testing.T) {
	sampled := func(name string) (ids []string) {
		for _, s := range spansOf(t.Context(), name, 400, sdk.WithIDGenerator(IDs{}), sdk.WithSampler(sdk.ParentBased(sdk.TraceIDRatioBased(0.25)))) {
			ids = append(ids, s.SpanContext().TraceID().String())
		}
		return ids
	}
	require.InDelta(t, 100, len(sampled("node0")), 30)
	require.Equal(t, sampled("node0"), sampled("node1"))
}

func TestRefusalIsValidText(t *testing.T) {
	ended := tracetest.NewSpanRecorder()
	x := Tracers(sdk.NewTracerProvider(sdk.WithSpanProcessor(ended)), "node0")
	x.Mempool(t.Context(), mempool.Event{Stage: mempool.Pending})
	x.Mempool(t.Context(), mempool.Event{Stage: mempool.Refused, Err: errors.New("bad name \xff")})
	require.Equal(t, "bad name \uFFFD", ended.Ended()[0].Status().Description)
}

func TestMemoryIsBoundedWhileNothingIsDecided(t *testing.T) {
	var h history
	for i := range 5 * pendingMax {
		h.admit(chain.HashOf(fmt.Append(nil, i)), admission{})
		h.addStep(step{Event: host.Event{Height: 1}})
	}
	require.LessOrEqual(t, len(h.pending)+len(h.older), 2*pendingMax)
	require.Len(t, h.takeSteps(1), stepsMax)
}

func ExampleTracers() {
	ended := tracetest.NewSpanRecorder() // in production: sdk.WithBatcher(exporter)
	provider := sdk.NewTracerProvider(sdk.WithSpanProcessor(ended), sdk.WithIDGenerator(IDs{}))
	tracers := Tracers(provider, "node0") // for node.Config.Trace

	// The node emits events such as this one.
	block := chain.Tip{BlockNo: 1, Point: chain.Point{Hash: chain.Hash{0xab}}}
	tracers.Chain.Emit(context.Background(), chainsel.Event{Verdict: chainsel.Extended, Block: block})

	span := ended.Ended()[0]
	fmt.Println(span.Name(), span.SpanContext().TraceID())
	// Output: adopt block ab000000000000000000000000000000
}
