package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// The measures of a scatter plot, in SVG units. Names stand in a column to its right.
const (
	scatterWidth     = 400
	scatterHeightMin = 260
	nameHeight       = 15
)

// scatter plots latency against throughput, for one size and network.
type scatter struct {
	Height         int
	XTicks, YTicks []mark
	Points         []point
	Grid           grid
}

// point is a mark with the range of its seeds.
type point struct {
	mark
	Name                     string
	NameY                    int
	Left, Right, Top, Bottom int
}

// axis maps a range of values logarithmically onto positions.
type axis struct {
	low, high float64
	from, to  int
}

func axisOf(results []Result, column, from, to int) axis {
	const margin = 1.6 // enough for one tick
	var all []float64
	for _, r := range results {
		all = append(all, r.figures()[column].seeds...)
	}
	return axis{slices.Min(all) / margin, slices.Max(all) * margin, from, to}
}

func (a axis) position(v float64) int {
	return a.from + int(math.Log(v/a.low)/math.Log(a.high/a.low)*float64(a.to-a.from))
}

// ticks returns marks whose X is their position.
func (a axis) ticks() (ticks []mark) {
	for e := int(math.Floor(math.Log10(a.low))); math.Pow10(e) <= a.high; e++ {
		for _, digit := range []float64{1, 2, 5} {
			if v := digit * math.Pow10(e); a.low <= v && v <= a.high {
				ticks = append(ticks, mark{X: a.position(v), Text: number(v)})
			}
		}
	}
	return ticks
}

func scatterOf(results []Result) scatter {
	s := scatter{Grid: gridOf(results, latencyColumn, throughputColumn), Height: max(scatterHeightMin, (nameHeight+10)*len(results))}
	results = slices.DeleteFunc(slices.Clone(results), func(r Result) bool { return r.Throughput == nil || *r.Throughput <= 0 || *r.Latency <= 0 })
	if len(results) == 0 {
		return s
	}
	x, y := axisOf(results, throughputColumn, 0, scatterWidth), axisOf(results, latencyColumn, s.Height, 0)
	s.XTicks, s.YTicks = x.ticks(), y.ticks()
	slices.SortStableFunc(results, func(a, b Result) int { return cmp.Compare(*a.Latency, *b.Latency) })
	nameY := s.Height + nameHeight
	for i, r := range results {
		rate, latency := r.figures()[throughputColumn], r.figures()[latencyColumn]
		m := mark{X: x.position(*r.Throughput), Y: y.position(*r.Latency), Series: r.group(), Text: fmt.Sprintf("%s: %v ms, %v tx/s", r.Protocol, latency, rate)}
		nameY = max(min(m.Y, nameY-nameHeight), nameHeight*(len(results)-1-i)) // near its mark, with room for the rest
		s.Points = append(s.Points, point{
			mark: m, Name: r.label(), NameY: nameY,
			Left: x.position(slices.Min(rate.seeds)), Right: x.position(slices.Max(rate.seeds)),
			Top: y.position(slices.Max(latency.seeds)), Bottom: y.position(slices.Min(latency.seeds)),
		})
	}
	return s
}
