package compare

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
)

//go:embed page.html
var pageTemplate string

// A plot has one row per protocol and a logarithmic axis. These are its measures in SVG units.
const (
	rowHeight = 20
	zeroX     = 118 // zero has a column of its own
	axisLeft  = 140
	axisRight = 370
	missingX  = 408 // and so have the runs without a figure
)

type section struct {
	Title  string
	Legend []mark
	Plots  []plot
	Grids  []grid
}

type plot struct {
	Title              string
	Height             int // of the rows
	Rows, Ticks, Marks []mark
}

type mark struct {
	X, Y    int
	Text    string
	Series  int // selects colour and shape
	Missing bool
}

// seriesCount is the number of styles in the template.
const seriesCount = 6

// WriteHTML writes a page with plots and tables that needs no script and no other file.
func (r Report) WriteHTML(w io.Writer) error {
	page := struct {
		Report
		Outcomes []string
		Scatters []scatter
		Sections []section
	}{Report: r}
	for _, s := range []Status{OK, Failed, OverBudget, Skipped, Interrupted} {
		if n := r.Count(s); n > 0 {
			page.Outcomes = append(page.Outcomes, fmt.Sprintf("%d %s", n, s))
		}
	}
	for results := range slices.Chunk(r.Results, len(r.Options.Protocols)) {
		page.Scatters = append(page.Scatters, scatterOf(results))
	}
	for _, network := range r.Options.Networks {
		page.Sections = append(page.Sections, r.section(network))
	}
	t, err := template.New("page").Parse(pageTemplate)
	if err != nil {
		return err
	}
	return t.Execute(w, page)
}

func (r Report) section(network string) section {
	s := section{Title: strings.ToUpper(network)}
	results := slices.DeleteFunc(slices.Clone(r.Results), func(r Result) bool { return r.Network != network })
	bySize := slices.Collect(slices.Chunk(results, len(r.Options.Protocols)))
	rows := map[string]int{} // all plots have the order of the smallest size
	for i, r := range sorted(bySize[0]) {
		rows[r.Protocol] = i
	}
	for i, results := range bySize {
		slices.SortFunc(results, func(a, b Result) int { return rows[a.Protocol] - rows[b.Protocol] })
		s.Legend = append(s.Legend, mark{Text: fmt.Sprintf("%d nodes", results[0].Nodes), Series: i % seriesCount})
		s.Grids = append(s.Grids, gridOf(results))
	}
	for column := range results[0].figures() {
		s.Plots = append(s.Plots, plotOf(bySize, column))
	}
	return s
}

func plotOf(bySize [][]Result, column int) plot {
	p := plot{Title: bySize[0][0].figures()[column].title, Height: rowHeight * len(bySize[0])}
	low, high := decades(slices.Concat(bySize...), column)
	position := func(exponent float64) int { return axisLeft + int((exponent-low)/(high-low)*(axisRight-axisLeft)) }
	p.Ticks = []mark{{X: zeroX, Text: "0"}, {X: missingX, Text: "none", Missing: true}}
	for e := low; e <= high; e++ {
		p.Ticks = append(p.Ticks, mark{X: position(e), Text: powerOfTen(int(e))})
	}
	for size, results := range bySize {
		offset := 2*size + 1 - len(bySize) // keeps equal values apart
		for row, r := range results {
			f, y := r.figures()[column], row*rowHeight+rowHeight/2
			if size == 0 {
				p.Rows = append(p.Rows, mark{Y: y, Text: r.label()})
			}
			m := mark{X: zeroX, Y: y + 6*offset/len(bySize), Series: size % seriesCount, Text: fmt.Sprintf("%s: %v (%s)", r.name(), f, r.verdict())}
			if m.Missing = *f.field == nil; m.Missing {
				m.X, m.Y = missingX+18*offset/len(bySize), y
			} else if **f.field > 0 {
				m.X = position(math.Log10(**f.field))
			}
			p.Marks = append(p.Marks, m)
		}
	}
	return p
}

// decades returns two distinct exponents of ten that enclose the positive values of a column.
func decades(results []Result, column int) (low, high float64) {
	var exponents []float64
	for _, r := range results {
		if v := *r.figures()[column].field; v != nil && *v > 0 {
			exponents = append(exponents, math.Log10(*v))
		}
	}
	if len(exponents) == 0 {
		return 0, 1
	}
	low = math.Floor(slices.Min(exponents))
	return low, max(math.Ceil(slices.Max(exponents)), low+1)
}

func powerOfTen(exponent int) string {
	thousands := min(max(exponent/3, 0), 3)
	return strconv.FormatFloat(math.Pow10(exponent-3*thousands), 'f', -1, 64) + []string{"", "k", "M", "G"}[thousands]
}
