package promsink

import (
	"slices"
	"strings"
)

// inSeconds puts the unit where Prometheus wants it: once, at the end but before _total.
func inSeconds(name string) string {
	if base, counter := strings.CutSuffix(name, "_total"); counter {
		return inSeconds(base) + "_total"
	}
	return strings.TrimSuffix(name, "_seconds") + "_seconds"
}

// histogramFields names the histogram of each of a component's durations.
func histogramFields(component string, durations []field) (all []field) {
	for _, f := range durations {
		if f.untagged { // several types of events may share the histogram, and must agree on its help
			f.help = "Duration " + f.name + " of the events of " + text(component) + "."
		}
		// The unit comes last even after _total, which is the ending of counters alone.
		f.name = strings.TrimSuffix(snake(component)+"_"+f.name, "_seconds") + "_seconds"
		if slices.ContainsFunc(all, func(other field) bool { return other.name == f.name }) { // their values would mix
			panic("promsink: two durations of an event are named " + f.name + ": tag one with `metric:\"name\"`")
		}
		all = append(all, f)
	}
	return all
}
