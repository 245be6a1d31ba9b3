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

// renamed returns f under a name and, if earlier releases gave it another, under that one too, so
// that dashboards keep working. If another field had the new name already, f keeps only its old one.
func (f field) renamed(name, old string, taken []string) []field {
	alias := f
	f.name, alias.name = name, old
	if name == old || slices.Contains(taken, name) {
		return []field{alias}
	}
	alias.help = "Deprecated name of " + name + ". " + f.help
	return []field{f, alias}
}

// histogramFields returns one field for each histogram of a component's durations.
func histogramFields(component string, durations []field) (all []field) {
	var taken []string
	for _, f := range durations {
		taken = append(taken, snake(component)+"_"+f.name+"_seconds")
	}
	for i, f := range durations {
		if f.untagged { // several types of events may share the histogram, and must agree on its help
			f.help = "Duration " + f.name + " of the events of " + text(component) + "."
		}
		name := inSeconds(snake(component) + "_" + f.name)
		if strings.HasSuffix(name, "_total") { // the ending of counters alone
			name = taken[i]
		}
		all = append(all, f.renamed(name, taken[i], taken)...)
	}
	return all
}

// figureFields returns one field for each metric of a struct's fields.
func figureFields(fields []field) (all []field) {
	var taken []string
	for _, f := range fields {
		if f.isDuration() {
			f.name = strings.TrimSuffix(f.name, "_seconds") + "_seconds"
		}
		taken = append(taken, f.name)
	}
	for i, f := range fields {
		if f.isDuration() {
			f.name = inSeconds(f.name)
		}
		all = append(all, f.renamed(f.name, taken[i], taken)...)
	}
	return all
}
