package nodeotel

import (
	"context"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
)

// Tracers returns a value for node.Config.Trace, with Mempool, Chain and Consensus set. The name must
// differ between nodes. With a nil provider all tracers are off.
func Tracers(provider trace.TracerProvider, name string) node.Tracers {
	if provider == nil {
		return node.Tracers{}
	}
	r := &recorder{tracer: provider.Tracer("github.com/synodkit/synod"), node: name}
	return node.Tracers{Mempool: r.transaction, Chain: r.block, Consensus: r.consensus}
}

// recorder makes each span when it is complete, with its earlier start time.
type recorder struct {
	tracer  trace.Tracer
	node    string
	history history
}

func (r *recorder) transaction(ctx context.Context, e mempool.Event) {
	switch e.Stage {
	case mempool.Pending:
		r.history.admit(e.ID, admission{env.Now(ctx), e.Local})
	case mempool.Included, mempool.Refused:
		if began, ok := r.history.takeAdmission(e.ID); ok {
			r.finishTransaction(ctx, e, began)
		}
	}
}

func (r *recorder) finishTransaction(ctx context.Context, e mempool.Event, began admission) {
	name, root := "relay transaction", idsOf(e.ID, "")
	if began.local {
		name = "submit transaction"
	}
	within, span := r.start(ctx, name, root, began.at)
	shared := span.SpanContext().TraceID() == root.TraceID()
	if shared && !began.local {
		// The span so far stands in for the submit span of another node, and is never ended or exported.
		// A made-up remote parent would bypass a sampler that follows the parent's decision.
		_, span = r.tracer.Start(wanting(within, idsOf(e.ID, r.node)), name, trace.WithTimestamp(began.at))
	}
	defer span.End(trace.WithTimestamp(env.Now(ctx)))
	if !span.IsRecording() {
		return
	}
	span.SetAttributes(text("synod.transaction.hash", e.ID.String()), text("synod.node", r.node))
	if e.Stage == mempool.Refused {
		fail(span, e.Err)
		return
	}
	span.SetAttributes(number("synod.block.height", uint64(e.Tip.BlockNo)))
	if shared {
		span.AddLink(trace.Link{SpanContext: idsOf(e.Tip.Point.Hash, r.node)})
	}
}

func (r *recorder) consensus(ctx context.Context, e host.Event) {
	r.history.addStep(step{env.Now(ctx), e})
}

func (r *recorder) block(ctx context.Context, e chainsel.Event) {
	if e.Verdict != chainsel.Extended && e.Verdict != chainsel.Switched && e.Verdict != chainsel.Invalid {
		return
	}
	hash, height, now := e.Block.Point.Hash, uint64(e.Block.BlockNo), env.Now(ctx)
	var steps []step
	if e.Verdict != chainsel.Invalid {
		steps = r.history.takeSteps(height)
	}
	began := now.Add(-e.Adoption)
	if len(steps) > 0 && steps[0].at.Before(began) {
		began = steps[0].at
	}
	_, span := r.start(ctx, "adopt block", idsOf(hash, r.node), began)
	defer span.End(trace.WithTimestamp(now))
	span.SetAttributes(
		text("synod.block.hash", hash.String()), number("synod.block.height", height),
		number("synod.block.slot", uint64(e.Block.Point.Slot)), number("synod.rollback.depth", uint64(e.Move.Depth)),
		text("synod.node", r.node),
	)
	if e.Verdict == chainsel.Invalid {
		fail(span, e.Err)
	}
	for _, s := range steps {
		attributes := []attribute.KeyValue{number("synod.round", s.Round)}
		if s.Member != "" {
			attributes = append(attributes, text("synod.member", s.Member.String()))
		}
		if s.Step != "" {
			attributes = append(attributes, text("synod.step", s.Step))
		}
		span.AddEvent(string(s.Kind), trace.WithTimestamp(s.at), trace.WithAttributes(attributes...))
	}
}

func (r *recorder) start(ctx context.Context, name string, ids trace.SpanContext, at time.Time) (context.Context, trace.Span) {
	return r.tracer.Start(wanting(ctx, ids), name, trace.WithNewRoot(), trace.WithTimestamp(at))
}

func fail(span trace.Span, err error) {
	message := ""
	if err != nil {
		message = valid(err.Error())
	}
	span.SetStatus(codes.Error, message)
}

// valid replaces invalid UTF-8, for which protobuf would refuse the whole batch.
func valid(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }

func text(key, value string) attribute.KeyValue { return attribute.String(key, valid(value)) }

func number(key string, value uint64) attribute.KeyValue { return attribute.Int64(key, int64(value)) }
