package promsink

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/synodkit/synod/trace"
)

// To is the tracer that counts the events of component, and measures their times, in metrics of r. Tracers of one component count together.
func To[E any](r prometheus.Registerer, component string) trace.Tracer[E] {
	if r == nil {
		return nil
	}
	s := newSink(r, reflect.TypeFor[E](), component)
	return func(_ context.Context, e E) { s.take(any(e)) }
}

// sink holds the metrics of one type of event.
type sink struct {
	shape  shape
	events *prometheus.CounterVec
	times  []*prometheus.HistogramVec // of shape.times

	mu    sync.Mutex
	kinds map[string]*series // at most kindsMax, and other
}

// series are the metrics of one kind.
type series struct {
	count prometheus.Counter
	times []prometheus.Observer
}

func newSink(r prometheus.Registerer, t reflect.Type, component string) *sink {
	s := &sink{shape: shapeOf(t), kinds: map[string]*series{}}
	labels := []string{kindLabel}
	s.events = registered(r, prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "events_total", Help: "Trace events, by component and kind.", ConstLabels: prometheus.Labels{"component": component},
	}, labels))
	s.shape.times = histogramFields(component, s.shape.times)
	for _, f := range s.shape.times {
		s.times = append(s.times, registered(r, prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: f.name, Help: f.help, Buckets: buckets(),
		}, labels)))
	}
	return s
}

// buckets are the upper bounds of a histogram's, in seconds: from a round trip within a rack to a wait that somebody should look into.
func buckets() []float64 {
	return []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300}
}

// registered is c, or the same metric if r has it already.
func registered[C prometheus.Collector](r prometheus.Registerer, c C) C {
	err := r.Register(c)
	var has prometheus.AlreadyRegisteredError
	if errors.As(err, &has) {
		if old, ok := has.ExistingCollector.(C); ok {
			return old
		}
	}
	if err != nil {
		panic(fmt.Sprintf("promsink: %v", err))
	}
	return c
}

func (s *sink) take(e any) {
	kind := s.shape.kindOf(e)
	if kind == "" {
		return
	}
	of := s.of(kind)
	of.count.Inc()
	for i, f := range s.shape.times {
		if took := number(f.in(e)); took > 0 {
			of.times[i].Observe(took)
		}
	}
}

// of finds the series of a kind.
func (s *sink) of(kind string) *series {
	s.mu.Lock()
	defer s.mu.Unlock()
	if known := s.kinds[kind]; known != nil {
		return known
	}
	if len(s.kinds) >= kindsMax {
		kind = other
	}
	known := s.kinds[kind]
	if known == nil {
		label := text(kind)
		known = &series{count: s.events.WithLabelValues(label)}
		for _, t := range s.times {
			known.times = append(known.times, t.WithLabelValues(label))
		}
		s.kinds[kind] = known
	}
	return known
}
