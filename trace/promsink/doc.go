// Package promsink makes Prometheus metrics of events and of state. [To] makes, for any event struct, the tracer that counts events and measures how long
// things took; [Listen] does so for a whole struct of tracers; [Watch] shows the figures of a query, read anew at each scrape. Registry, handler, prefix and labels
// are those of Prometheus' own package. Do not use it in a component: that would tie its events to a way to count them, and all who import it to Prometheus.
//
// For a node of package node this is all it takes:
//
//	registry := prometheus.NewRegistry()
//	metrics := prometheus.WrapRegistererWithPrefix("synod_", registry)
//	promsink.Listen(metrics, &cfg.Trace)
//	n, err := node.Start(ctx, scope, cfg)
//	promsink.Watch(metrics, n.Stats)
//	http.Handle("/metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
//
// # What an event becomes
//
//   - events_total{component, kind} counts it. Its kind is what its Kind method says, if it has one; else its field Kind; else its type's name: block_added.
//     An event whose kind is "" is ignored, and so is one of a type without a name that does not say its kind.
//   - Each exported field that is a time.Duration is a histogram <component>_<field>_seconds{kind}, from half a millisecond to five minutes. 0 and less means
//     not measured.
//
// # What a struct of figures becomes
//
//   - An exported field that is a number or a bool is a gauge called as the field is, in snake case; a time.Duration is one in seconds.
//   - A map from strings to numbers is one metric with a series for each key, under the label kind.
//   - A struct within is read as if its fields stood in its place. All else is ignored.
//
// In both, the tag `metric:"blocks_total"` gives a field another name, and `metric:"-"` leaves it out; `metric:"sessions,protocol"` gives a map another label.
// `help:"..."` is the metric's help. What ends in _total is a counter.
//
// A duration's name has its unit once, before any _total: busy_total becomes busy_seconds_total.
//
// # Concurrency
//
// Tracers and queries may run on any goroutine. The query must not wait: a scrape would wait with it.
//
// # Errors
//
// All panic if Prometheus refuses a metric, since its name is taken by something else or not valid; Watch also if its query returns no struct. With a nil
// Registerer they do nothing, and To is off.
//
// # Limits
//
// A tracer tells 64 kinds apart, and a map has 64 keys; what comes on top is counted as "other". So no peer can make a series of its own; but to be of use a kind should
// come from a set that the program knows, never from outside.
//
// # Sources
//
// Prometheus, "Metric and label naming" and "Histograms and summaries".
package promsink
