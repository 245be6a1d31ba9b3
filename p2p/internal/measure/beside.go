package measure

import (
	"runtime"
	"slices"
	"testing"
	"time"
)

// Beside measures ours beside a peer that does the same, in turn, each n times a round, so that whatever else the machine does hits both alike. It reports the medians
// of all rounds, as ns/op and peer-ns/op, and their ratio. Each round begins with a heap from which the collector has just taken what the one before left.
func Beside(b *testing.B, n int, ours, peer func()) {
	var took [2][]float64
	for b.Loop() {
		for i, do := range []func(){ours, peer} {
			runtime.GC()
			start := b.Elapsed()
			for range n {
				do()
			}
			took[i] = append(took[i], float64(b.Elapsed()-start)/float64(n)/float64(time.Nanosecond))
		}
	}
	median := func(x []float64) float64 { slices.Sort(x); return x[len(x)/2] }
	our, their := median(took[0]), median(took[1])
	b.ReportMetric(our, "ns/op")
	b.ReportMetric(their, "peer-ns/op")
	b.ReportMetric(our/their, "ratio")
}
