package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

const (
	// rankedSeeds is the least number of seeds by which a winner is named.
	rankedSeeds = 3
	// noiseMin is the least noise, as a share of the figure. It covers what all seeds have in common.
	noiseMin = 0.025
)

func median[T ~int64 | ~float64](values []T) T {
	sorted, n := slices.Sorted(slices.Values(values)), len(values)
	return (sorted[(n-1)/2] + sorted[n/2]) / 2
}

// add takes in the figures of one more seed.
func (r *Result) add(run *Result) {
	r.Confirmations = cmp.Or(r.Confirmations, run.Confirmations)
	own := r.figures()
	for i, f := range run.figures() {
		if *f.field != nil {
			r.BySeed[f.key] = append(r.BySeed[f.key], **f.field)
			*own[i].field = new(median(r.BySeed[f.key]))
		}
	}
	if all := r.BySeed[latencyMaxKey]; len(all) > 0 {
		r.LatencyMax = new(slices.Max(all))
	}
}

// interval returns the 95% confidence interval of a figure's mean. It is unbounded with too few seeds.
func (f figure) interval() (low, high float64) {
	if len(f.seeds) < rankedSeeds {
		return math.Inf(-1), math.Inf(1)
	}
	var mean, variance float64
	n := float64(len(f.seeds))
	for _, v := range f.seeds {
		mean += v / n
	}
	for _, v := range f.seeds {
		variance += (v - mean) * (v - mean) / (n - 1)
	}
	student := []float64{4.31, 3.19, 2.78, 2.58, 2.45, 2.37, 2.31, 2.27} // from 3 seeds on; the last also bounds the rest
	noise := max(student[min(len(f.seeds)-rankedSeeds, len(student)-1)]*math.Sqrt(variance/n), noiseMin*mean)
	return mean - noise, mean + noise
}

// contenders returns the protocols that no other beats in a column by more than the noise.
func contenders(results []Result, column int) (names []string) {
	for _, r := range results {
		low, high := r.figures()[column].interval()
		beaten := slices.ContainsFunc(results, func(other Result) bool {
			otherLow, otherHigh := other.figures()[column].interval()
			if column == throughputColumn {
				return otherLow > high
			}
			return otherHigh < low
		})
		if !beaten {
			names = append(names, r.Protocol)
		}
	}
	return names
}

// ranking says which of the results are best, if that can be told.
func ranking(results []Result) (lines []string) {
	results = slices.DeleteFunc(slices.Clone(results), func(r Result) bool { return r.Status == Skipped })
	if len(results) < 2 {
		return nil
	}
	for _, by := range []struct {
		title  string
		column int
	}{{"Lowest latency", latencyColumn}, {"Highest throughput", throughputColumn}} {
		names := contenders(results, by.column)
		text := strings.Join(names, ", ")
		switch {
		case slices.ContainsFunc(results, func(r Result) bool { return len(r.figures()[by.column].seeds) < rankedSeeds }):
			text = fmt.Sprintf("no winner without %d seeds of each protocol", rankedSeeds)
		case len(names) > 1:
			text = "no winner; within the noise are " + text
		}
		lines = append(lines, by.title+": "+text+".")
	}
	return lines
}
