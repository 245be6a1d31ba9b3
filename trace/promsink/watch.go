package promsink

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/synodkit/synod/stm"
)

// Watch shows the fields of what q returns as metrics of r. At each scrape q runs once, so that its figures belong to one moment.
func Watch[S any](r prometheus.Registerer, q func(tx *stm.Tx) S) {
	Poll(r, func() (S, error) { return stm.Query(context.Background(), q) })
}

// Poll is like [Watch] for figures that are not kept in Vars, such as a store's. It calls read once
// per scrape, and leaves the figures out if read returns an error.
func Poll[S any](r prometheus.Registerer, read func() (S, error)) {
	if r == nil {
		return
	}
	w := &watched{read: func() (any, error) { return read() }}
	t := reflect.TypeFor[S]()
	if t.Kind() != reflect.Struct {
		panic("promsink: figures are the fields of a struct, and " + t.String() + " is none")
	}
	for _, f := range fieldsOf(t, nil) {
		if f.isDuration() {
			f.name = inSeconds(f.name)
		}
		if m, ok := newFigure(f); ok {
			if slices.ContainsFunc(w.figures, func(o figure) bool { return o.name == m.name }) { // each scrape would fail
				panic("promsink: two fields of " + t.String() + " are named " + m.name + ": tag one with `metric:\"name\"`")
			}
			w.figures = append(w.figures, m)
		}
	}
	if err := r.Register(w); err != nil {
		panic("promsink: " + err.Error())
	}
}

// watched is a query as a collector.
type watched struct {
	read    func() (any, error)
	figures []figure
}

// figure is a field as a metric.
type figure struct {
	field
	desc *prometheus.Desc
	kind prometheus.ValueType
}

// newFigure is the metric of a field; false if its type is none that Prometheus could show.
func newFigure(f field) (figure, bool) {
	of, labels := f.of, []string(nil)
	if of.Kind() == reflect.Map && of.Key().Kind() == reflect.String {
		of, labels = of.Elem(), []string{f.label}
	}
	if !isNumber(of) {
		return figure{}, false
	}
	m := figure{field: f, desc: prometheus.NewDesc(f.name, f.help, labels, nil), kind: prometheus.GaugeValue}
	if strings.HasSuffix(f.name, "_total") {
		m.kind = prometheus.CounterValue
	}
	return m, true
}

// Describe names the metrics.
func (w *watched) Describe(out chan<- *prometheus.Desc) {
	for _, m := range w.figures {
		out <- m.desc
	}
}

// Collect runs the query. If that fails there is nothing to show.
func (w *watched) Collect(out chan<- prometheus.Metric) {
	state, err := w.read()
	if err != nil {
		return
	}
	for _, m := range w.figures {
		v := m.in(state)
		if v.Kind() != reflect.Map {
			out <- prometheus.MustNewConstMetric(m.desc, m.kind, number(v))
			continue
		}
		for label, x := range bounded(v) {
			out <- prometheus.MustNewConstMetric(m.desc, m.kind, x, label)
		}
	}
}

// bounded is a map with at most kindsMax keys, the first in order, and the sum of all others.
func bounded(v reflect.Value) map[string]float64 {
	all := make(map[string]float64, v.Len())
	for k, x := range v.Seq2() {
		all[text(k.String())] += number(x)
	}
	if len(all) <= kindsMax {
		return all
	}
	for _, k := range slices.Sorted(maps.Keys(all))[kindsMax:] {
		if k != other {
			all[other] += all[k]
			delete(all, k)
		}
	}
	return all
}
