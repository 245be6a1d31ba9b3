package cluster

import (
	"context"
	"log/slog"
	"time"

	"github.com/synodkit/synod/env"
)

// simulatedLogger returns slog.Default() for the simulated node whose task ctx belongs to.
func simulatedLogger(ctx context.Context, node string, start time.Time) *slog.Logger {
	return slog.New(simulatedTime{slog.Default().Handler(), env.ClockOf(ctx), start}).With("node", node)
}

// simulatedTime gives each record the node's time. It also adds the time since the genesis, because the
// default handler of package slog ignores the time of a record.
type simulatedTime struct {
	slog.Handler
	clock env.Clock
	start time.Time
}

// Handle implements slog.Handler.
func (h simulatedTime) Handle(ctx context.Context, r slog.Record) error {
	r = r.Clone()
	r.Time = h.clock.Now()
	r.AddAttrs(slog.Duration("simulated", r.Time.Sub(h.start).Round(time.Millisecond)))
	return h.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h simulatedTime) WithAttrs(attrs []slog.Attr) slog.Handler {
	h.Handler = h.Handler.WithAttrs(attrs)
	return h
}

// WithGroup implements slog.Handler.
func (h simulatedTime) WithGroup(name string) slog.Handler {
	h.Handler = h.Handler.WithGroup(name)
	return h
}
